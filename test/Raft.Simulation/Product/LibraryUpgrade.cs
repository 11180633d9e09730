using Raft.Actors.Node;
using Raft.Actors.Protocol.Stored;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>
/// Rolls a release of the library with newer formats out and back, and checks that a group writes them only on request. The
/// previous release is the same code with a lower supported level.
/// </summary>
internal sealed class LibraryUpgrade(SimulatedCluster cluster)
{
    private const int Previous = GroupLevel.OfPreviousRelease;

    private static readonly TimeSpan RepairInterval = TimeSpan.FromSeconds(5);

    private readonly Dictionary<ServerId, int> _installed = [];
    private readonly Dictionary<ReplicaGroup, int> _levels = [];
    private readonly Dictionary<(ReplicaGroup Group, long Index, long Term), int> _commandLevels = [];

    // A request whose outcome is unknown may still succeed much later, so this never goes back.
    private bool _isRequested;

    /// <summary>Whether the application may send commands that raise the level.</summary>
    public bool MayUseNewCommands => !cluster.Plan.IsUpgraded || _isRequested;

    private bool IsRaised => _levels.ContainsValue(GroupLevel.Newest);

    /// <summary>Returns the level that a server supports from its next start on.</summary>
    public int LevelOf(ServerId server) =>
        _installed.GetValueOrDefault(server, cluster.Plan.IsUpgraded ? Previous : GroupLevel.Newest);

    /// <summary>Returns whether a server of a group has had the newest level, even if it was not committed.</summary>
    public bool HasSeenNewest(ReplicaGroup group) =>
        !cluster.Plan.IsUpgraded || _levels.GetValueOrDefault(group) == GroupLevel.Newest;

    /// <summary>Sometimes lets the groups begin in the middle of a deploy, when one voter has yet to be upgraded.</summary>
    public void DrawFirstReleases()
    {
        var random = SeededRandom.Stream(cluster.World.Seed, "first releases");
        if (!cluster.Plan.IsUpgraded || !random.Chance(0.2))
        {
            return;
        }

        var last = cluster.Members[random.Next(cluster.Members.Count)];
        foreach (var server in cluster.Members.Where(server => server != last))
        {
            _installed[server] = GroupLevel.Newest;
        }
    }

    public void Start()
    {
        if (cluster.Plan.IsUpgraded)
        {
            cluster.Spawn(CompleteOnceRaisedAsync);
        }
    }

    /// <summary>Rolls the release out, and then back, or asks for the new level. It may do either at the wrong time.</summary>
    public async Task RunAsync(StepRun run)
    {
        if (cluster.Coverage.Running.Contains("upgrade") || IsRaised)
        {
            return;
        }

        run.Begin();
        if (run.Random.Chance(0.2))
        {
            cluster.Spawn(() => RequestAsync(run), run.PickDuration());
        }

        await RoutineActions.RestartInTurnAsync(run, server => _installed[server] = GroupLevel.Newest);
        await run.WaitAsync();
        if (run.Random.Chance(0.5))
        {
            await RequestAsync(run);
        }
        else if (!_isRequested && !IsRaised)
        {
            cluster.Coverage.Count("library rolled back");
            await RoutineActions.RestartInTurnAsync(run, server => _installed[server] = Previous);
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
        _installed[server] = level;
        cluster.Start(server);
    }

    public Task<Applied> FinishAsync(Service service)
    {
        _isRequested = true;
        return service.Admin.RequestAsync<Applied>(new FinishUpgrade());
    }

    public Task<Applied> SendNewCommandAsync(Service service)
    {
        _isRequested = true;
        return service.Admin.ApplyAsync(Ledger.NewCommand);
    }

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

        var isNew = !_levels.TryGetValue(group, out var known);
        if (configuration.Level <= known)
        {
            return;
        }

        _levels[group] = configuration.Level;
        if (configuration.Level > Previous)
        {
            CheckRise(group, configuration, isNew);
        }
    }

    /// <summary>Checks that data of the previous release's level has the format which that release reads.</summary>
    public void CheckFormat(Replica replica, StoredFormat format, byte version, int level)
    {
        if (level == Previous && version != format.Oldest)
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

    private void CheckRise(ReplicaGroup group, Configuration configuration, bool isNew)
    {
        cluster.Coverage.Count(isNew ? "bootstrapped at the newest level" : "level raised", group.Name);
        if (!isNew && !_isRequested)
        {
            cluster.Report($"the level rose although nobody asked for it; {group}");
        }

        // A server that was rolled back a moment ago may still be known by its earlier announcement.
        if (configuration.Servers.FirstOrDefault(server => !_installed.ContainsKey(server.Id)) is { } behind)
        {
            cluster.Report($"the level rose although a member runs the previous release; {behind.Id} in {group}");
        }
    }

    /// <summary>Finishes a group's upgrade as an operator, or sends its new command as an application.</summary>
    private async Task RequestAsync(StepRun run)
    {
        var service = run.Pick(cluster.Services)!;
        if (service is DictionaryService && run.Random.Chance(0.7))
        {
            // From now on, its counter is incremented.
            _isRequested = true;
            return;
        }

        if (service is not LedgerService || run.Random.Chance(0.3))
        {
            await cluster.TryAsync(FinishAsync(service));
            return;
        }

        // Only a leader of the previous release may take the command for something else.
        var isUpgraded = cluster.Servers.All(server => LevelOf(server) == GroupLevel.Newest);
        var applying = SendNewCommandAsync(service);
        if (await cluster.TryAsync(applying) && isUpgraded && (await applying).Result is null && IsStillUpgraded())
        {
            cluster.Report($"a new command was applied below its level; {service.Group}");
        }

        bool IsStillUpgraded() => cluster.Servers.All(server => LevelOf(server) == GroupLevel.Newest);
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

            foreach (var server in cluster.Servers.Where(server => LevelOf(server) == Previous))
            {
                Install(server, GroupLevel.Newest);
            }

            foreach (var service in cluster.Services.Where(static one => one.Group.Leader?.Node?.Configuration.Level == Previous))
            {
                cluster.Spawn(() => cluster.TryAsync(FinishAsync(service)));
            }
        }
    }
}
