using Raft.Actors.Node;
using Raft.Actors.Protocol.Stored;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>
/// Rolls a release of the library with a higher level out and back, and checks that only an operator ends the way back. An
/// earlier release is the same code with a lower supported level. Some groups begin at the first level, as if they were older
/// than the previous release.
/// </summary>
internal sealed class LibraryUpgrade(SimulatedCluster cluster)
{
    public const int Previous = GroupLevel.OfPreviousRelease;

    /// <summary>The level of the release that is rolled out. Only the simulation has it, unless the library has one.</summary>
    public const int Next = GroupLevel.Newest > Previous ? GroupLevel.Newest : Previous + 1;

    private static readonly TimeSpan RepairInterval = TimeSpan.FromSeconds(5);

    private readonly Dictionary<ServerId, int> _installed = [];
    private readonly Dictionary<ServerId, int> _highestInstalled = [];
    private readonly Dictionary<ReplicaGroup, int> _levels = [];
    private readonly Dictionary<(ReplicaGroup Group, long Index, long Term), int> _commandLevels = [];

    // A request whose outcome is unknown may still succeed much later, so this never goes back.
    private bool _isFinishRequested;

    /// <summary>Whether every server's release has increments, so that the application may send them.</summary>
    public bool AreIncrementsSupported => cluster.Servers.All(server => LevelOf(server) >= GroupLevel.ExactExpiry);

    private int FirstLevel => cluster.Plan.FirstLevel ?? GroupLevel.Newest;

    private bool IsRaised => _levels.ContainsValue(Next);

    /// <summary>Returns the level that a server supports from its next start on.</summary>
    public int LevelOf(ServerId server) => _installed.GetValueOrDefault(server, FirstLevel);

    /// <summary>Returns whether a server of a group has had a level, even if it was not committed.</summary>
    public bool HasSeen(ReplicaGroup group, int level) => _levels.GetValueOrDefault(group, FirstLevel) >= level;

    /// <summary>Sometimes lets the groups begin in the middle of a deploy, when one voter has yet to be upgraded.</summary>
    public void DrawFirstReleases()
    {
        var random = SeededRandom.Stream(cluster.World.Seed, "first releases");
        if (cluster.Plan.FirstLevel != Previous || !random.Chance(0.4))
        {
            return;
        }

        var last = cluster.Members[random.Next(cluster.Members.Count)];
        foreach (var server in cluster.Members.Where(server => server != last))
        {
            Select(server, Next);
        }
    }

    public void Start()
    {
        if (cluster.Plan.IsUpgraded)
        {
            cluster.Spawn(CompleteOnceRaisedAsync);
        }
    }

    /// <summary>Rolls the release out, and then back, or finishes the upgrade. It may do either at the wrong time.</summary>
    public async Task RunAsync(StepRun run)
    {
        if (cluster.Coverage.Running.Contains("upgrade") || IsRaised)
        {
            return;
        }

        run.Begin();
        if (run.Random.Chance(0.2))
        {
            cluster.Spawn(() => FinishOneAsync(run), run.PickDuration());
        }

        cluster.Spawn(() => TryNewCommandsAsync(run), run.PickDuration());
        if (!AreIncrementsSupported && run.Random.Chance(0.5))
        {
            await RoutineActions.RestartInTurnAsync(run, server => Select(server, Math.Max(Previous, LevelOf(server))));
        }

        await RoutineActions.RestartInTurnAsync(run, server => Select(server, Next));
        await TryNewCommandsAsync(run);
        await run.WaitAsync();
        if (run.Random.Chance(0.5))
        {
            await FinishOneAsync(run);
            await TryNewCommandsAsync(run);
        }
        else if (!_isFinishRequested && !IsRaised)
        {
            cluster.Coverage.Count("library rolled back");
            await RoutineActions.RestartInTurnAsync(run, server => Select(server, Previous));
        }

        if (IsRaised && run.Random.Chance(0.5))
        {
            cluster.Coverage.Count("library rolled back too late");
            Install(run.PickServer(), Previous);
        }
    }

    /// <summary>Restarts a server with the release that supports a level.</summary>
    public void Install(ServerId server, int level)
    {
        cluster.Kill(server);
        Select(server, level);
        cluster.Start(server);
    }

    public Task<Applied> FinishAsync(Service service)
    {
        _isFinishRequested = true;
        return service.Admin.RequestAsync<Applied>(new FinishUpgrade());
    }

    // COMPAT(0.4.0): its leader pauses no writes, ignores uploads at an init, and takes a saved index for a waiting group.
    public object Translate(ServerId server, object message) => LevelOf(server) == Next
        ? message
        : message switch
        {
            ChangePhase change => new ChangePhase(change.Open) { IsRestored = true },
            ConfigurationInfo info => info with { Phase = null },
            CompleteRestore { Saved: not null } complete => complete with { Saved = null, IsForWaitingGroup = true },
            _ => message,
        };

    /// <summary>Checks the level and the format of a node's configuration.</summary>
    public void Observe(Replica replica, in NodeObservation node)
    {
        var (group, configuration) = (replica.Group, node.Configuration);
        if (!cluster.Plan.IsUpgraded || configuration.IsEmpty)
        {
            return;
        }

        if (node.Log.LastIndex > node.Log.BaseIndex
            && node.Log.SlotAt(node.Log.LastIndex).Entry is { Kind: EntryKind.Configuration } last)
        {
            CheckFormat(replica, StoredFormats.Configuration, last.Data.Bytes.Span[0], configuration.Level);
        }

        if (configuration.Level < GroupLevel.RealTimeExpiry && node.Log.LastIndex > node.Log.BaseIndex
            && node.Log.SlotAt(node.Log.LastIndex).Entry is { } newest && ClockFormat.IsIn(newest))
        {
            cluster.Report($"a newer format was written too early; {StoredFormats.Clocks} on {replica.Group.Name} {replica}");
        }

        var isNew = !_levels.TryGetValue(group, out var known);
        if (configuration.Level <= known)
        {
            return;
        }

        _levels[group] = configuration.Level;
        if (configuration.Level > FirstLevel)
        {
            CheckRise(group, configuration, isNew);
        }
    }

    /// <summary>Checks that data has the format of its level, which the releases with that level read.</summary>
    public void CheckFormat(Replica replica, StoredFormat format, byte version, int level)
    {
        if (version != format.WrittenAt(level))
        {
            cluster.Report($"a newer format was written too early; {format} {version} on {replica.Group.Name} {replica}");
        }
    }

    /// <summary>Checks that a command has one level on all replicas and in all replays, which the release supports.</summary>
    public void CheckCommand(Replica? replica, int supported, in Command command)
    {
        if (!cluster.Plan.IsUpgraded || replica is null)
        {
            return;
        }

        var key = (replica.Group, command.Index, command.Term);
        if (command.Level > supported)
        {
            cluster.Report($"the previous release applied an entry above its level; {replica.Group.Name} {replica}");
        }
        else if (!_commandLevels.TryAdd(key, command.Level) && _commandLevels[key] != command.Level)
        {
            cluster.Report($"an entry changed its level; {command.Index} has {command.Level} on {replica.Group.Name} {replica}");
        }
    }

    private void Select(ServerId server, int level)
    {
        _installed[server] = level;
        _highestInstalled[server] = Math.Max(level, _highestInstalled.GetValueOrDefault(server));
    }

    private void CheckRise(ReplicaGroup group, Configuration configuration, bool isNew)
    {
        var level = configuration.Level;
        cluster.Coverage.Count(
            isNew ? "bootstrapped at a higher level" : _isFinishRequested ? "level raised" : "level raised by a command",
            group.Name);
        if (!isNew && !_isFinishRequested && level > Previous)
        {
            cluster.Report($"the level rose although no operator asked for it; {group}");
        }

        // A server that was rolled back a moment ago may still be known by its earlier announcement.
        if (configuration.Servers.FirstOrDefault(server => _highestInstalled.GetValueOrDefault(server.Id) < level) is { } behind)
        {
            cluster.Report($"the level rose although a member runs the previous release; {behind.Id} in {group}");
        }
    }

    private async Task FinishOneAsync(StepRun run) => await cluster.TryAsync(FinishAsync(run.Pick(cluster.Services)!));

    /// <summary>Sends a ledger its new command, as an application does that knows nothing of levels.</summary>
    private async Task TryNewCommandsAsync(StepRun run)
    {
        if (run.Pick(cluster.Services.OfType<LedgerService>().ToList()) is not { } service)
        {
            return;
        }

        // Only a leader of an earlier release may take the command for something else.
        var wasUpgraded = IsUpgraded();
        var applying = service.Admin.ApplyAsync(Ledger.NewCommand);
        if (await cluster.TryAsync(applying))
        {
            if (wasUpgraded && IsUpgraded() && (await applying).Result is null)
            {
                cluster.Report($"a new command was applied below its level; {service.Group}");
            }
        }
        else if (applying.Exception?.InnerException is RaftRequestException { Failure: CommandNotSupported refusal })
        {
            cluster.Coverage.Count("command refused for its level", service.Name);
            if (!refusal.IsPermanent)
            {
                cluster.Report($"a command whose level cannot be had was retried; {service.Group}");
            }
        }

        bool IsUpgraded() => cluster.Servers.All(server => LevelOf(server) == Next);
    }

    private bool IsRecoveringAboveItsRelease(Service service) => service.IsRecovering
        && service.Group.Replicas.Any(replica => replica.Node?.Configuration.Level > LevelOf(replica.Id));

    /// <summary>Once any group is beyond the previous release, the operator upgrades all servers and groups.</summary>
    private async Task CompleteOnceRaisedAsync()
    {
        while (true)
        {
            await cluster.DelayAsync(RepairInterval);

            // A recovery reserves the cluster, and never ends if its survivor was rolled back too late.
            if (!IsRaised || (cluster.IsReserved && !cluster.Services.Exists(IsRecoveringAboveItsRelease)))
            {
                continue;
            }

            foreach (var server in cluster.Servers.Where(server => LevelOf(server) < Next))
            {
                Install(server, Next);
            }

            foreach (var service in cluster.Services.Where(static one => one.Group.Leader?.Node?.Configuration.Level < Next))
            {
                cluster.Spawn(() => cluster.TryAsync(FinishAsync(service)));
            }
        }
    }
}
