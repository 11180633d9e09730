using Raft.Actors.Node;
using Raft.Actors.Servers.Discovery;
using Raft.Actors.Servers.Health;
using Raft.Actors.Transport.Peers;
using Raft.Collections;
using Raft.Settings;
using Raft.TestKit.Groups;
using Raft.TestKit.Network;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Simulation.Seeds;

/// <summary>
/// One seed of a deployment whose membership is automatic. The real discovery actors run while servers are scaled up and down,
/// crash, lose their disks and are cut off. It checks the membership changes and the health verdict against the truth.
/// </summary>
internal sealed class DeploymentRun
{
    private const int FirstServers = 3;
    private const int Phases = 5;

    // The longest time for which the verdict, or a leader's view of its followers, may be outdated.
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(4);

    private readonly SimulatedWorld _world;
    private readonly SeededRandom _random;
    private readonly SimulatedGroup _group;
    private readonly bool _usesList;
    private readonly DiscoverySettings _discovery;
    private readonly Dictionary<SimulatedServer, IActorRef> _actors = [];
    private readonly List<string> _violations = [];
    private readonly Dictionary<string, int> _counts = [];
    private Configuration _latest = Configuration.Empty;
    private TimeSpan _changedAt;
    private int _replicas;

    public DeploymentRun(ulong seed, Trace trace)
    {
        _world = new SimulatedWorld(seed, trace);
        _random = SeededRandom.Stream(seed, "deployment");
        _usesList = _random.Chance(0.3);
        _replicas = _random.Pick(3, 5, 6);
        _discovery = new DiscoverySettings
        {
            Hosts = "n{n}",
            StableFor = TimeSpan.FromSeconds(_random.Pick(0, 2)),
            RemoveAfter = TimeSpan.FromSeconds(_random.Pick(0, 5)),
        };
        _world.Logged = OnLogged;
        _world.Hints = new ConnectionHints(_world);
        var plan = new GroupPlan { Servers = FirstServers, Spares = 3, Configure = Configure };
        _group = new SimulatedGroup(_world, plan, static _ => new KeyValueStateMachine());
        _group.Servers[_replicas..].ForEach(_group.Kill);
    }

    private List<SimulatedServer> Deployed => _group.Servers[.._replicas];

    private bool IsComplete => _group.Leader?.Observe() is { } leader && leader.CommitIndex == leader.Log.LastIndex
        && Deployed.TrueForAll(server => leader.Configuration.IsVoter(server.Id, server.Disk.Durable.Journal));

    public SimulationResult Run()
    {
        Watch();
        for (var phase = 0; phase < Phases && _violations.Count == 0; phase++)
        {
            Disturb();
            Advance(_random.Between(MaxDelay, 2 * MaxDelay));
            CheckVerdict();
        }

        // A server that was removed joins again only after a restart.
        Heal();
        for (var round = 0; round < 4 && !IsComplete; round++)
        {
            Deployed.FindAll(server => !_latest.IsEmpty && !_latest.Contains(server.Id)).ForEach(_group.Kill);
            Heal();
            _world.RunUntil(_world.Elapsed + TimeSpan.FromSeconds(30), () => IsComplete);
        }

        if (!IsComplete)
        {
            Report($"liveness: the voters are {_latest}, not the {_replicas} deployed servers; {_group.Describe()}");
        }
        else if (_replicas > FirstServers)
        {
            Advance(TimeSpan.FromSeconds(1));
            Count("first servers lost");
            _changedAt = _world.Elapsed;
            Deployed[..FirstServers].ForEach(_group.LoseDisk);
            Heal();
            Advance(2 * MaxDelay);
            CheckVerdict();
        }

        return new SimulationResult(
            _world.Seed, _world.Trace.Hash, _violations, _world.Elapsed, _world.Steps, _group.Network.Delivered, 0,
            _counts.GetValueOrDefault("crash"), _counts.GetValueOrDefault("cut"), _counts, 0, 0, 0, _world.Trace.Text);
    }

    private void Disturb()
    {
        _changedAt = _world.Elapsed;
        var victim = Deployed[_random.Next(_replicas)];
        switch (_random.Next(7))
        {
            case 0 or 1:
                Count("cut");
                _group.Network.HealAll();
                var side = _group.Servers.FindAll(_ => _random.Chance(0.4));
                foreach (var (one, other) in side.SelectMany(_ => _group.Servers.Except(side), static (a, b) => (a.Id, b.Id)))
                {
                    _group.Network.Cut(one, other);
                    _group.Network.Cut(other, one);
                }

                break;
            case 2:
                Count("crash");
                _group.Kill(victim);
                break;
            case 3 when IsComplete && _latest.Voters.Length == _replicas && TrueTolerance(_latest) == (_replicas - 1) / 2:
                Count("lost disk or scale-down");
                _group.LoseDisk(victim);
                _replicas -= victim == Deployed[^1] && _replicas > FirstServers ? 1 : 0;
                Heal();
                break;
            case 4:
                Count("scale-up");
                _replicas = Math.Min(_replicas + 2, _group.Servers.Count);
                Deployed.ForEach(_group.Start);
                break;
            default:
                Heal();
                break;
        }
    }

    private void Heal()
    {
        _changedAt = _world.Elapsed;
        _group.Network.HealAll();
        Deployed.ForEach(_group.Start);
    }

    private void Advance(TimeSpan time) => _world.RunUntil(_world.Elapsed + time, () => _violations.Count > 0);

    /// <summary>Checks periodically that there is one group, and that no change has cost it its quorum.</summary>
    private void Watch()
    {
        var identities = _group.Servers.Select(static server => server.Observe()?.Configuration.Identity ?? default);
        if (identities.Append(_latest.Identity).Where(static identity => !identity.IsNone).Distinct().Count() > 1)
        {
            Report($"a second group was bootstrapped; {_group.Describe()}");
        }

        if (_group.Leader?.Observe()?.Configuration is { } next && !next.Equals(_latest))
        {
            Count("membership change");
            if (_world.Elapsed - _changedAt > MaxDelay && TrueTolerance(_latest) >= 0 && TrueTolerance(next) < 0)
            {
                Report($"the change from {_latest} to {next} cost the quorum");
            }

            _latest = next;
        }

        _world.Schedule(TimeSpan.FromMilliseconds(100), null, Watch);
    }

    /// <summary>Compares the verdict of each server, from the statuses that it can get, with the truth.</summary>
    private void CheckVerdict()
    {
        var statuses = new List<object>();
        var running = _group.Servers.FindAll(static server => server.IsUp);
        running.ForEach(server => _group.Ask(server, new GetStatus(), statuses.Add));
        Advance(TimeSpan.FromMilliseconds(20));
        foreach (var observer in running)
        {
            var visible = statuses.OfType<RaftStatus>().Where(status => !_group.Network.IsCut(observer.Id, status.ServerId));
            var health = GroupHealth.Of("test", [.. visible]);
            var truth = TrueTolerance(health.Leader?.Configuration ?? _latest);
            Count(health.Tolerance == truth ? "verdict exact" : "verdict cautious");
            if (health.Tolerance > truth)
            {
                Report($"{observer.Id} claims that {health.Tolerance} servers may fail, but the truth is {truth}");
            }
        }
    }

    private int TrueTolerance(Configuration configuration)
    {
        var intact = _group.Servers.FindAll(server =>
            server.IsUp && configuration.IsVoter(server.Id, server.Disk.Durable.Journal));
        var connected = intact.Select(one =>
            intact.Count(other => !_group.Network.IsCut(one.Id, other.Id))).DefaultIfEmpty().Max();
        return Math.Max(-1, connected - ((configuration.Voters.Length / 2) + 1));
    }

    private RaftEnvironment Configure(SimulatedServer server, RaftEnvironment environment)
    {
        var listed = environment.Settings.InitialConfiguration;
        var settings = environment.Settings with
        {
            InitialConfiguration = _usesList ? listed : Configuration.Empty,
            Discovery = _discovery with { BootstrapExpect = _usesList || listed.IsEmpty ? 0 : FirstServers },
        };
        var starts = server.IncarnationCount;
        _world.Schedule(TimeSpan.Zero, null, () =>
        {
            if (server.IsUp && server.IncarnationCount == starts)
            {
                StartDiscovery(server, server.Incarnation!, settings);
            }
        });
        return environment with { Settings = settings, ListensBeforeBootstrap = true };
    }

    private void StartDiscovery(SimulatedServer server, Incarnation incarnation, RaftSettings settings)
    {
        var environment = new DiscoveryEnvironment(
            settings,
            Reference(server, (request, sender) => _group.Network.Tell(incarnation, (IRaftRequest)request, sender!)),
            (_, _) => new(server.Address, [.. Deployed.Select(static one => new ClusterMember(one.Address, IsReachable: true))]),
            new DiscoveredPeerResolver(_group.Network.ResolverOf(server, incarnation)),
            static _ => { })
        {
            Resolve = address => Link(server, _group.Servers.Find(other => other.Address == address)!),
        };
        _actors[server] = _world.Spawn(incarnation, DiscoveryActor.Props(environment), "discovery");
    }

    private CallbackActorRef Link(SimulatedServer from, SimulatedServer to) => Reference(to, (message, _) =>
        _world.Schedule(TimeSpan.FromMilliseconds(1), null, () =>
        {
            if (from.IsUp && to.IsUp && !_group.Network.IsCut(from.Id, to.Id))
            {
                _actors.GetValueOrDefault(to)?.Tell(message, Link(to, from));
            }
        }));

    private CallbackActorRef Reference(SimulatedServer server, Action<object, IActorRef?> receive) =>
        new(_world, new RootActorPath(new Address("akka.simulation", server.Id.Value)) / "user" / "discovery", receive);

    private void OnLogged(Incarnation? incarnation, Akka.Event.LogEvent entry)
    {
        if (_world.Trace.KeepsText && entry is not Akka.Event.Debug)
        {
            _world.Trace.Line(_world.Now, incarnation?.Name ?? string.Empty, $"log: {entry.Message}");
        }

        if (entry is Akka.Event.Error { Cause: { } cause })
        {
            Report($"an actor of {incarnation} threw {cause.GetBaseException()}");
        }
    }

    private void Count(string name)
    {
        _world.RecordEvent(_world.Outside, name);
        _counts[name] = _counts.GetValueOrDefault(name) + 1;
    }

    private void Report(string violation) => _violations.Add($"at {_world.Elapsed.TotalSeconds:0.000} s: {violation}");
}
