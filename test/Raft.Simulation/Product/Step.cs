using Raft.Simulation.Faults;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>A kind of fault, or one of the operator's actions.</summary>
internal sealed record StepKind(string Name, bool IsFault, Func<StepRun, Task> RunAsync);

/// <summary>
/// One fault or action in a schedule. It draws its parameters from its own seed, so shrinking can remove the steps around it.
/// </summary>
internal sealed record Step(StepKind Action, ulong Seed) : ScheduledEvent
{
    public static readonly ImmutableArray<StepKind> Kinds =
    [
        new("crash", IsFault: true, ClusterFaults.CrashAsync),
        new("power loss", IsFault: true, ClusterFaults.LosePowerAsync),
        new("pause", IsFault: true, ClusterFaults.PauseAsync),
        new("cut", IsFault: true, ClusterFaults.CutAsync),
        new("cut links", IsFault: true, ClusterFaults.CutLinksAsync),
        new("thin links", IsFault: true, ClusterFaults.NarrowLinksAsync),
        new("connection reset", IsFault: true, ClusterFaults.ResetConnectionsAsync),
        new("slow machine", IsFault: true, ClusterFaults.BlockStateMachinesAsync),
        new("slow queries", IsFault: true, QueryBursts.SendAsync),
        new("clock step", IsFault: true, ClusterFaults.StepClockAsync),
        new("group outage", IsFault: true, ClusterFaults.CutGroupAsync),
        new("bad disk", IsFault: true, ClusterFaults.BreakDiskAsync),
        new("slow disks", IsFault: true, ClusterFaults.SlowDownDisksAsync),
        new("full disk", IsFault: true, ClusterFaults.FillDisksAsync),
        new("lost disk", IsFault: true, ClusterFaults.LoseDiskAsync),
        new("damage", IsFault: true, ClusterFaults.DamageAsync),
        new("lost bookmark", IsFault: true, ClusterFaults.LoseBookmarkAsync),
        new("failing callbacks", IsFault: true, ClusterFaults.FailCallbacksAsync),
        new("divergence", IsFault: true, ClusterFaults.DivergeAsync),
        new("damaged row", IsFault: true, TypedSteps.DamageRowAsync),
        new("burst", IsFault: true, TypedSteps.SendBurstAsync),
        new("fatal handler", IsFault: true, TypedSteps.PoisonAsync),
        new("bad bucket", IsFault: true, SimulatedBucket.FailAsync),
        new("pause effects", IsFault: false, TypedSteps.PauseEffectsAsync),
        new("backup", IsFault: false, RoutineActions.BackUpAsync),
        new("verify", IsFault: false, RoutineActions.VerifyAsync),
        new("erase", IsFault: false, RoutineActions.EraseAsync),
        new("transfer", IsFault: false, RoutineActions.TransferAsync),
        new("replace", IsFault: false, RoutineActions.ReplaceAsync),
        new("scale", IsFault: false, RoutineActions.ScaleAsync),
        new("deploy", IsFault: false, RoutineActions.DeployAsync),
        new("upgrade", IsFault: false, static run => run.Cluster.Library.RunAsync(run)),
        new("release", IsFault: false, TypedSteps.ReleaseAsync),
        new("unfit release", IsFault: false, TypedSteps.DeployUnfitReleaseAsync),
        new("unversioned release", IsFault: false, UnversionedRelease.RunAsync),
        new("abandon", IsFault: false, AbandonedActions.RunAsync),
        new("restore", IsFault: false, RecoveryActions.RestoreAsync),
        new("wrong restore", IsFault: false, RecoveryActions.RestoreWrongBackupAsync),
        new("operators", IsFault: false, RivalOperators.RunAsync),
        new("new cluster", IsFault: false, RecoveryActions.RestoreIntoNewClusterAsync),
        new("archive restore", IsFault: false, LogArchiving.RestoreMomentAsync),
        new("archived loss", IsFault: false, LogArchiving.LoseClusterAsync),
        new("clone", IsFault: false, ClusterCopy.CloneAsync),
        new("rollback", IsFault: false, ClusterCopy.RollBackAsync),
        new("skip", IsFault: false, RoutineActions.SkipAsync),
        new("new group", IsFault: false, RecoveryActions.BootstrapAgainAsync),
        new("recover", IsFault: false, RecoveryActions.RecoverAsync),
        new("slow start", IsFault: false, PodActions.StallFirstElectionAsync),
        new("first volumes", IsFault: false, PodActions.LoseFirstVolumesAsync),
        new("double fault", IsFault: false, PodActions.StrikeMajorityAsync),
        new("volumes return", IsFault: false, PodActions.ReturnVolumesAsync),
        new("demote", IsFault: false, PodActions.DemoteAsync),
        new("remove", IsFault: false, PodActions.RemoveAsync),
        new("stranger", IsFault: true, Stranger.TakeAddressAsync),
    ];

    // These may lose the state that records an epoch. The next one then begins at the clock, which must not have gone back
    // (docs/reference/restores.md, After a rewind).
    private static readonly ImmutableArray<string> MayLoseEpoch =
    [
        "new cluster", "new group", "recover", "first volumes", "double fault", "volumes return", "archived loss", "operators",
        .. RetiredDraws.RecoverySteps,
    ];

    // Until then the groups are still bootstrapping, and most steps would find nothing to act on.
    private static readonly TimeSpan FirstAt = TimeSpan.FromSeconds(4);

    public bool NeedsClocksSet => MayLoseEpoch.Contains(Action.Name);

    protected override string Description => Action.Name;

    /// <summary>Draws a third of the kinds, each with its own rate. The steps that others depend on are more common.</summary>
    public static Schedule DrawSchedule(ulong seed, TimeSpan duration)
    {
        var steps = new List<Step>();
        var isTyped = ClusterPlan.Draw(seed).Features is ["typed"];
        var isArchived = ClusterPlan.Draw(seed).IsArchived;
        var stepsClocks = SeededRandom.Stream(seed, "clocks").Chance(isTyped || isArchived ? 0.4 : 0.15);
        var mayLoseEpoch = isTyped || isArchived || !stepsClocks;
        var kinds = Kinds.Select(static kind => (kind.Name, Kind: kind)).Concat(RetiredDraws.Steps);
        foreach (var (name, kind) in kinds.Where(named => mayLoseEpoch || !MayLoseEpoch.Contains(named.Name)))
        {
            var random = SeededRandom.Stream(seed, $"step {name}");
            var isCommon = name is "backup" or "divergence" or "damaged row" or "burst" or "release"
                || RetiredDraws.CommonSteps.Contains(name);
            var isDrawn = name == "clock step" ? stepsClocks : random.Chance(isCommon ? 0.6 : 0.3);
            if (name is "bad bucket" or "archive restore" or "archived loss" or "clone" or "rollback" or "skip")
            {
                isDrawn = isArchived && random.Chance(0.6);
            }

            if (name == "stranger")
            {
                isDrawn &= ClusterPlan.Draw(seed) is { Discovery: null } plan && plan.Features.Contains("ledger");
            }

            if (name == "operators")
            {
                isDrawn = !isArchived && random.Chance(ClusterPlan.Draw(seed).IsUpgraded ? 0.5 : 0.12);
            }

            if (name == "upgrade")
            {
                (isDrawn, isCommon) = (ClusterPlan.Draw(seed).IsUpgraded, true);
            }

            var interval = TimeSpan.FromSeconds(isCommon ? random.Pick(6, 15) : random.Pick(8, 20, 40));
            var first = name == "slow start" ? TimeSpan.FromSeconds(1) : FirstAt + random.Around(interval);
            for (var at = first; isDrawn && at < duration; at += random.Around(interval))
            {
                steps.Add(new Step(kind, random.NextBits()) { Kind = kind.Name, At = at });
            }
        }

        return new([.. steps.OrderBy(static step => step.At).Select(static (step, index) => step with { Number = index + 1 })]);
    }
}

/// <summary>A step in progress.</summary>
internal sealed class StepRun(SimulatedCluster cluster, Step step)
{
    private bool _hasBegun;
    private ServerId _target;

    public SimulatedCluster Cluster => cluster;

    public SeededRandom Random { get; } = SeededRandom.Stream(step.Seed, "step");

    public async Task RunAsync()
    {
        if (step.Action.IsFault && Random.Chance(0.25))
        {
            await AwaitRareStateAsync();
        }

        await cluster.UntilAsync(() => !cluster.IsReserved);
        if (!cluster.IsHealed)
        {
            await step.Action.RunAsync(this);
        }

        if (_hasBegun)
        {
            cluster.Coverage.End(step.Action);
        }

        if (_hasBegun && step.NeedsClocksSet)
        {
            cluster.Clocks.EndRecovery();
        }
    }

    /// <summary>Records that the step has found something to act on.</summary>
    public void Begin(string details = "")
    {
        if (!_hasBegun && step.NeedsClocksSet)
        {
            cluster.Clocks.BeginRecovery();
        }

        _hasBegun = true;
        cluster.Coverage.Begin(step.Action, details);
    }

    public T? Pick<T>(IEnumerable<T> choices) => choices.ToArray() is [_, ..] all ? Random.Pick<T>(all) : default;

    /// <summary>Picks a member, and half of the time a leader.</summary>
    public ServerId PickServer() => _target.IsNone
        ? (Random.Chance(0.5) ? Pick(cluster.Groups)?.Leader?.Id : null) ?? Pick(cluster.Members)
        : _target;

    public TimeSpan PickDuration() => Random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(Random.Pick(1, 4, 8)));

    public Task WaitAsync() => cluster.DelayAsync(PickDuration());

    /// <summary>Waits for some seconds at most, until a condition holds that may last only for milliseconds.</summary>
    public async Task AwaitAsync(Func<bool> condition)
    {
        var deadline = cluster.Now + TimeSpan.FromSeconds(5);
        while (cluster.Now < deadline && !condition())
        {
            await cluster.DelayAsync(TimeSpan.FromMilliseconds(5));
        }
    }

    /// <summary>Waits for some seconds at most, until a server enters a rare state. That server is mostly the target.</summary>
    private async Task AwaitRareStateAsync()
    {
        var start = cluster.Now;
        await AwaitAsync(() => cluster.Coverage.LastMark.At > start);
        if (cluster.Coverage.LastMark.At > start && Random.Chance(0.7))
        {
            _target = cluster.Coverage.LastMark.Server;
        }
    }
}
