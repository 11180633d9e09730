using Raft.Actors.Node;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.Storage.Restore;
using Raft.Actors.Transport;
using Raft.Simulation.Entities;
using Raft.Simulation.Invariants;
using Raft.Simulation.Registers;
using Raft.Simulation.Storage;
using Raft.TestKit.Journal;
using Raft.TestKit.Network;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Simulation.Groups;

/// <summary>
/// The servers of one simulated group. This class starts and crashes them, and checks the invariants after each of their
/// steps.
/// </summary>
internal sealed class CheckedGroup
{
    public const string Group = "g";

    // Longer than the network delays a forwarded request. A request that has no response by then counts as lost.
    private static readonly TimeSpan RequestLifetime = TimeSpan.FromSeconds(15);

    // The removals and demotions to which no server has responded yet.
    private readonly List<(MembershipRequest Request, TimeSpan SentAt)> _pendingRemovals = [];
    private readonly SimulatedWorld _world;
    private readonly Swarm _swarm;
    private readonly Configuration _configuration;
    private readonly SeededRandom _random;
    private readonly PayloadCodec _codec;
    private readonly JournalReadRules _journalReads;
    private readonly bool _arePeersAuthenticated;

    public CheckedGroup(SimulatedWorld world, Swarm swarm)
    {
        _world = world;
        _swarm = swarm;
        _random = SeededRandom.Stream(world.Seed, "cluster");
        _arePeersAuthenticated = SeededRandom.Stream(world.Seed, "proven peers").Chance(0.5);
        _codec = RaftSerialization.CodecOf(world.System);
        _configuration = new Configuration([.. Enumerable.Range(1, swarm.Servers).Select(number => new Server(
            IdOf(number), $"akka.tcp://raft@n{number}:4053",
            number > swarm.Servers - swarm.Nonvoters ? Suffrage.Nonvoter : Suffrage.Voter))]);
        Network = new SimulatedNetwork(world)
        {
            Faults = swarm.Network,
            OnSend = (server, message, requester) =>
            {
                Rules!.CheckSent(server, message, requester);
                Rules.Reads.OnSent(message);
            },
            Crash = Crash,
        };
        for (var number = 1; number <= swarm.AllServers; number++)
        {
            Servers.Add(NewServer(IdOf(number)));
        }

        Rules = new RaftRules(world, Servers, swarm.Settings);
        _journalReads = new JournalReadRules(world, swarm.Settings, Rules.Report);
        Network.OnDeliver = Rules.Reads.OnDelivered;
        Network.OnRequest = Rules.Reads.OnRequest;
        world.Stepped = OnStepped;
    }

    public List<SimulatedServer> Servers { get; } = [];

    public SimulatedNetwork Network { get; }

    public RaftRules Rules { get; }

    /// <summary>The group's initial configuration.</summary>
    public Configuration Configuration => _configuration;

    /// <summary>A server that is currently a leader, or null.</summary>
    public SimulatedServer? Leader => Servers.Find(static server => Observe(server) is { Role: RaftRole.Leader });

    /// <summary>A member whose actual address differs from the committed configuration, or null.</summary>
    public SimulatedServer? MovedMember => Servers.Find(server =>
        (Rules.Configuration.IsEmpty ? _configuration : Rules.Configuration).Find(server.Id) is { } member
            && member.Address != server.Address);

    /// <summary>Whether every member has applied all committed entries and has no commands in flight.</summary>
    public bool IsConverged => Servers.TrueForAll(server =>
        Rules.Configuration.Find(server.Id) is not { } member
            || (Observe(server) is { InFlight: 0 } state && state.LastApplied == Rules.Committed
                && member.Metadata.Equals(MetadataOf(server))));

    /// <summary>The lowest applied index among the members.</summary>
    public long MinAppliedIndex => Servers.Where(server => Rules.Configuration.Contains(server.Id))
        .Min(static server => Observe(server)?.LastApplied ?? 0);

    public int Crashes { get; private set; }

    public int Starts { get; private set; }

    /// <summary>
    /// The maximum downtime after a crash that does not specify one. The limit is needed because a write that started before the
    /// faults ended may still crash a server afterwards.
    /// </summary>
    public TimeSpan LongestDowntime { get; set; } = TimeSpan.MaxValue;

    /// <summary>The probability that a state machine throws when it applies a command.</summary>
    public double StateMachineFaultRate { get; set; }

    /// <summary>The time until which each server's disk is down to its reserve.</summary>
    public Dictionary<ServerId, long> LowDisksUntil { get; } = [];

    /// <summary>The exception with which each server's state machine fails to load any snapshot.</summary>
    public Dictionary<ServerId, Exception> LoadFailures { get; } = [];

    public static ServerId IdOf(int number) => new($"n{number}");

    public SimulatedServer Server(ServerId id) =>
        Servers.Find(server => server.Id == id) ?? throw new ArgumentException($"there is no server {id}", nameof(id));

    public void StartAll()
    {
        foreach (var server in Servers)
        {
            Start(server);
        }
    }

    public void Start(SimulatedServer server)
    {
        if (server.IsUp)
        {
            return;
        }

        Starts++;
        var incarnation = new Incarnation($"{server.Id}-{++server.IncarnationCount}", server.ClockRate, server.ClockOffset);
        if (_swarm.IsUpgraded)
        {
            server.SupportedVersion += SeededRandom.Stream(_world.Seed, $"{incarnation.Name} is upgraded").Pick(0, 0, 1);
        }

        var version = server.SupportedVersion;
        server.Start(_world, incarnation, new RaftEnvironment(
            _swarm.Settings with
            {
                Group = Group,
                ServerId = server.Id,
                AcceptRemoteShutdown = true,
                Metadata = MetadataOf(server),
                InitialConfiguration = !_swarm.StartsEmpty && _configuration.Contains(server.Id)
                    ? _configuration
                    : Configuration.Empty,
            },
            Network.ResolverOf(server, incarnation),
            () => WrapIfDurable(server, NewStateMachine(server, incarnation, version)),
            _codec,
            SeededRandom.Stream(_world.Seed, incarnation.Name).Next(int.MaxValue))
        {
            Remoting = Remoting.Of(_world.System),
            ArePeersAuthenticated = _arePeersAuthenticated,
            StateDirectory = static () => "simulated",
            MeasureDisk = () => MeasureDisk(server.Id),
            RestoreResources = _swarm.IsDurable
                ? Uploads.Restart(server.Disk, () => NewTrialMachine(server), Rules.Report)
                : RestoreResources.Unlimited with { CreateTrialMachine = () => NewDetachedMachine(server) },
        });
    }

    private SimulatedUploads Uploads => field ??= new(_world.Seed);

    public void Crash(Incarnation incarnation)
    {
        if (Servers.Find(server => server.Incarnation == incarnation) is { } server)
        {
            Crash(server);
        }
    }

    /// <summary>
    /// Crashes a server, and restarts it after the given downtime, or after a random downtime if none is given.
    /// </summary>
    public void Crash(SimulatedServer server, TimeSpan? down = null)
    {
        if (!server.IsUp)
        {
            return;
        }

        Crashes++;
        _world.RecordEvent(server.Incarnation!, "crashes");
        End(server);
        var drawn = _swarm.DrawDowntime(SeededRandom.Stream(_world.Seed, $"{server.Incarnation!.Name} is down"));
        RestartAfter(server, down ?? (drawn < LongestDowntime ? drawn : LongestDowntime));
    }

    /// <summary>Asks a server to shut down gracefully, and kills it if that takes too long.</summary>
    public void ShutDown(SimulatedServer server, TimeSpan down)
    {
        if (server.Incarnation is not { IsAlive: true } incarnation)
        {
            return;
        }

        _world.RecordEvent(incarnation, "is asked to shut down");
        var client = new ClientRef(_world, Network, "operator", _ => Finish());
        Network.Tell(incarnation, new Shutdown(), client);
        _world.Schedule(TimeSpan.FromSeconds(6), null, Finish);

        void Finish()
        {
            if (incarnation.IsAlive && server.Incarnation == incarnation)
            {
                _world.RecordEvent(incarnation, "has shut down");
                End(server);
                RestartAfter(server, down);
            }
        }
    }

    /// <summary>Sends an operator's request to a server, and checks that any reported change is committed.</summary>
    public void Ask(SimulatedServer server, IRaftRequest request)
    {
        if (request is MembershipRequest removal and (RemoveServer or DemoteVoter))
        {
            _pendingRemovals.Add((removal, _world.Elapsed));
        }

        Network.Request(server, request, new ClientRef(_world, Network, "operator", Receive, OnResponseSent), static _ => { });

        void OnResponseSent() => _pendingRemovals.RemoveAll(pending => ReferenceEquals(pending.Request, request));

        void Receive(object response)
        {
            if (_world.Trace.KeepsText)
            {
                _world.Trace.Line(_world.Now, "operator", $"<- {response}");
            }

            if (response is ConfigurationChanged changed)
            {
                Rules.CheckChanged(changed);
            }
            else if (response is DiscoveryVoteGranted vote)
            {
                Rules.CheckBootstrapVote(vote);
            }
        }
    }

    /// <summary>
    /// Simulates an operator who periodically updates the configuration with the addresses of moved servers.
    /// </summary>
    public void KeepAddressesUpdated()
    {
        if (MovedMember is { } moved && Leader is { } leader)
        {
            Ask(leader, new AddNonvoter(moved.Id, moved.Address));
        }

        _world.Schedule(TimeSpan.FromSeconds(1), null, KeepAddressesUpdated);
    }

    /// <summary>
    /// Simulates an operator who periodically upgrades any server that does not support its group's state machine version.
    /// </summary>
    public void KeepUpgraded()
    {
        foreach (var server in Servers)
        {
            // A server refuses to open an on-disk state of a later version, so it may never receive the configuration that
            // names that version. Use the committed configuration's version as a lower bound.
            var minVersion = _swarm.IsDurable && Rules.Configuration.Contains(server.Id)
                ? Rules.Configuration.StateMachineVersion
                : 0;
            if (Observe(server) is { } seen && Math.Max(seen.Configuration.StateMachineVersion, minVersion) is var version
                && version > server.SupportedVersion)
            {
                server.SupportedVersion = version;
                Crash(server, TimeSpan.FromMilliseconds(50));
            }
        }

        _world.Schedule(TimeSpan.FromSeconds(5), null, KeepUpgraded);
    }

    /// <summary>Asks a server for a snapshot, as an operator would.</summary>
    public void TakeSnapshot(SimulatedServer server)
    {
        if (server.Incarnation is { IsAlive: true } incarnation)
        {
            _world.RecordEvent(incarnation, "is asked for a snapshot");
            Network.Tell(incarnation, new TakeSnapshot(), new ClientRef(_world, Network, "operator", static _ => { }));
        }
    }

    /// <summary>Returns the current state of a server's node, or null while the server is down or recovering.</summary>
    public static NodeObservation? Observe(SimulatedServer server) => server.Observe();

    /// <summary>Chooses the server for a client's request: usually the hinted leader, otherwise a random server.</summary>
    public SimulatedServer ServerFor(ServerId hint, double followsHintRate, SeededRandom random)
    {
        var hinted = Servers.Find(server => server.Id == hint);
        if (hinted is not null && random.Chance(followsHintRate))
        {
            return hinted;
        }

        // Prefer members. Servers that were removed or never added cannot help, and a one-second session would expire before
        // the client had tried them all.
        var members = Servers.FindAll(server => Rules.Configuration.Contains(server.Id));
        var candidates = members.Count > 0 && random.Chance(0.9) ? members : Servers;
        return candidates[random.Next(candidates.Count)];
    }

    private void End(SimulatedServer server)
    {
        server.Crash(_world);
        Rules.CheckCommittedIsHeld($"the crash of {server.Incarnation}");
    }

    private void RestartAfter(SimulatedServer server, TimeSpan down)
    {
        server.DownUntil = _world.Now + down.Ticks;
        _world.Schedule(down, null, () =>
        {
            if (server.DownUntil <= _world.Now)
            {
                Start(server);
            }
        });
    }

    private (long Free, long Total) MeasureDisk(ServerId server)
    {
        var (isLow, reserve) = (LowDisksUntil.GetValueOrDefault(server) > _world.Now, _swarm.Settings.Admission.DiskReserve);
        Rules.OnDiskMeasured(server, isLow);
        return (isLow ? reserve / 2 : 10 * reserve, 20 * reserve);
    }

    private RegisterMachine NewDetachedMachine(SimulatedServer server) =>
        new(static (in _) => { }, static (_, _, _) => { }, static (_, _, _) => { }, static (_, _, _, _) => { })
        {
            BeforeInstall = () => FailLoadIfBroken(server),
            Locks = _swarm.Load.LockClients > 0 ? new LockTable(Rules.Locks.CheckApplied, Rules.Locks.OnImported) : null,
            Entities = _swarm.IsDurable ? new EntityTable(new MemoryEventStore(), Rules.Entities.CheckApplied) : null,
        };

    private DurableRegisters NewTrialMachine(SimulatedServer server) => new(
        NewDetachedMachine(server), new SimulatedState(_random), () => _random.Chance(10 * StateMachineFaultRate),
        violation => Rules.Report($"durable state machine contract violated in a trial on {server.Id}: {violation}"));

    private void FailLoadIfBroken(SimulatedServer server)
    {
        if (LoadFailures.TryGetValue(server.Id, out var failure))
        {
            throw failure;
        }
    }

    private IStateMachine WrapIfDurable(SimulatedServer server, RegisterMachine machine) => _swarm.IsDurable
        ? new DurableRegisters(
            machine, server.Disk.State, () => _random.Chance(10 * StateMachineFaultRate),
            violation => Rules.Report($"durable state machine contract violated on {server.Id}: {violation}"))
        : machine;

    private RegisterMachine NewStateMachine(SimulatedServer server, Incarnation incarnation, int version)
    {
        Rules.OnStateMachineCreated(incarnation);
        var machine = new RegisterMachine(
            (in command) =>
            {
                if (_random.Chance(StateMachineFaultRate))
                {
                    throw new SimulatedFaultException("simulated state machine failure");
                }

                Rules.CheckApplied(server, incarnation, in command);
                Rules.CheckVersion(server, version, in command);
            },
            (index, restored, digest) => Rules.CheckState(server, index, restored, digest),
            (index, restored, digest) =>
            {
                Rules.CheckRestored(server, incarnation, index, restored, digest);
                Rules.CheckRestoredVersion(server, version, index);
            },
            (index, restored, registers, digest) => Rules.CheckManualRestore(server, index, restored, registers, digest))
        {
            SupportedVersion = version,
            BeforeInstall = () => FailLoadIfBroken(server),
            IsCanonical = _swarm.Settings.AreChecksEnabled,
            MayOpenWithPoison = _swarm.IsDurable,
            AcceptsPoison = () => server.AppliesPoisonCommands,
            Locks = _swarm.Load.LockClients > 0 ? new LockTable(Rules.Locks.CheckApplied, Rules.Locks.OnImported) : null,
            Entities = _swarm.IsDurable ? new EntityTable(new MemoryEventStore(), Rules.Entities.CheckApplied) : null,
            Keys = _swarm.IsDurable ? null : new KeyTable(Rules.Report),
        };
        server.StateMachine = machine;
        return machine;
    }

    private SimulatedServer NewServer(ServerId id)
    {
        var server = new SimulatedServer(id, 1 + ((_random.Fraction() - 0.5) * 2 * _swarm.ClockDrift))
        {
            ClockOffset = _random.Between(TimeSpan.FromSeconds(-5), TimeSpan.FromSeconds(5)),
        };
        server.Mount(NewDisk(server, _swarm.Disk), _world.Now);
        Network.Add(server);
        return server;
    }

    private SimulatedDisk NewDisk(SimulatedServer server, DiskFaults faults, bool isForeign = false)
    {
        var name = server.Disks == 0 ? server.Id.Value : $"{server.Id} ({server.Disks + 1})";
        SimulatedDisk? disk = null;
        disk = new SimulatedDisk(_world, name)
        {
            Faults = faults,
            IsForeign = isForeign,
            WritesMayComeLate = _swarm.WritesMayComeLate,
            Crash = Crash,
            BecomesDurable = change =>
            {
                if (server.Disk == disk && !isForeign)
                {
                    Rules.CheckBecomesDurable(server, change);
                }
            },
            Snapshots = new SimulatedSnapshots(_world, name),
            CommittedUpTo = index => Rules.CommittedUpTo(index),
        };
        return disk;
    }

    /// <summary>Crashes a server and restarts it with an empty disk.</summary>
    public void LoseDisk(SimulatedServer server, TimeSpan down) => ReplaceDisk(server, down, NewDisk(server, server.Disk.Faults));

    /// <summary>Crashes a server and restarts it with its previous disk.</summary>
    public void ReturnDisk(SimulatedServer server, TimeSpan down)
    {
        if (server.EarlierDisk is { } earlier)
        {
            ReplaceDisk(server, down, earlier);
        }
    }

    /// <summary>Crashes a server and restarts it with the data of another group that has the same name and servers.</summary>
    public void MountForeignDisk(SimulatedServer server, TimeSpan down)
    {
        var disk = NewDisk(server, server.Disk.Faults, isForeign: true);
        var servers = _configuration.Servers.Select(
            member => member with { Journal = new JournalIdentity(0xF000 + (ulong)member.Id.Value[1]) });
        var foreign = new Configuration([.. servers], new GroupIdentity(0xF0));
        disk.Preload(ForeignGroup.Events(foreign, server.Id));
        ReplaceDisk(server, down, disk);
    }

    private void ReplaceDisk(SimulatedServer server, TimeSpan down, SimulatedDisk disk)
    {
        if (server.IsUp)
        {
            Crash(server, down);
        }
        else
        {
            RestartAfter(server, down);
        }

        disk.FailingUntil = 0;
        disk.Stall(0);
        server.Mount(disk, _world.Now);
    }

    /// <summary>
    /// Returns whether the group can tolerate the loss of a server's disk, within the documented limits. Either the server is
    /// a nonvoter that is not being promoted, or it is one of at least three voters that all have their configured journals,
    /// with no configuration change in progress. Damaged snapshots count as a second lost disk, so they rule it out.
    /// </summary>
    public bool MayLoseDisk(SimulatedServer server)
    {
        var committed = Rules.Configuration;
        if (committed.IsEmpty
            || server.Disk.IsForeign
            || IsLastListedServerWithData(server)
            || Servers.Exists(static other => other.Disk.Snapshots.WasDamaged))
        {
            return false;
        }

        return committed.IsVoter(server.Id) ? MayMove(server) && !HasLostDisk : !MayBePromoted(server);
    }

    /// <summary>
    /// Returns whether the group can tolerate a server's address change, which requires the committed configuration to be
    /// durable on every member. A member that is down might restart with an older configuration and reach no peer.
    /// </summary>
    public bool MayMove(SimulatedServer server) => MovedMember is null
        && Rules.Configuration.Voters.Count(voter => voter == server.Id || !IsRemovalPending(voter)) > 2
        && Servers.TrueForAll(other => Observe(other) is { } state
            ? state.Configuration.IsEmpty
                || (state.Configuration.Equals(Rules.Configuration) && state.DurableIndex >= Rules.ConfigurationIndex)
            : !Rules.Configuration.Contains(other.Id));

    /// <summary>
    /// Returns whether a request to remove or demote a voter may still reach the leader, which would accept it before it can
    /// detect another voter's failure.
    /// </summary>
    private bool IsRemovalPending(ServerId voter) =>
        _pendingRemovals.Exists(pending => pending.Request.Server == voter && _world.Elapsed - pending.SentAt < RequestLifetime);

    /// <summary>
    /// Returns whether no other server in the initial server list has data. If this server then lost its disk, the listed servers
    /// would bootstrap a new group (docs/operations/maintenance.md says to keep the lists up to date).
    /// </summary>
    private bool IsLastListedServerWithData(SimulatedServer server) => _configuration.Voters.Contains(server.Id)
        && !_configuration.Voters.Any(listed => listed != server.Id && Server(listed).Disk.Durable.LastIndex > 0);

    /// <summary>
    /// Returns whether a promotion of the server may be in progress, which makes it a voter for every server that has the
    /// configuration entry. A leader that is the only voter may also promote the server before detecting its disk loss, and then
    /// need it for a majority.
    /// </summary>
    private bool MayBePromoted(SimulatedServer server) => Rules.Configuration.Voters.Length == 1 || Servers.Exists(other =>
        Rules.Configuration.Contains(other.Id) && (Observe(other) is not { } state || state.Configuration.IsVoter(server.Id)));

    /// <summary>Whether a voter has lost its disk and has not yet regained its vote.</summary>
    public bool HasLostDisk => Rules.Configuration.Servers.Any(member =>
        member.AwaitsPromotion
        || (member.Suffrage == Suffrage.Voter && Server(member.Id).Disk.Durable.Journal != member.Journal));

    private ServerMetadata MetadataOf(SimulatedServer server) => _swarm.HasMetadata && server.IncarnationCount % 5 != 0
        ? new([new("http", $"http://{server.Id}:{server.IncarnationCount / 2}")])
        : ServerMetadata.Empty;

    private void OnStepped(Incarnation incarnation, string path)
    {
        if (path.EndsWith("/node", StringComparison.Ordinal) && incarnation.Node is { } node)
        {
            var stepped = Servers.Find(server => server.Incarnation == incarnation)!;
            Rules.CheckStep(stepped, incarnation, node);
            _journalReads.CheckStep(stepped, node);
        }
    }
}
