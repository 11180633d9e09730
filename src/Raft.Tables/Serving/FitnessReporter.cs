using Akka.Event;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Tables.Serving;

/// <summary>
/// Combines the data checks of a replica's states into one <see cref="ReleaseFitness"/>, which says how much data this build
/// cannot use, and reports each change to the node.
/// </summary>
internal sealed class FitnessReporter(ReplicaContext replica, AppliedState state, TypedState typed)
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromMilliseconds(200);

    private DataChecked _reported = new(default, Conflict: null);
    private TimeSpan _progressDueAt;

    /// <inheritdoc cref="DataChecked.SchemaDigest"/>
    public ulong SchemaDigest { get; set; }

    /// <param name="shortage">Describes what does not fit into the quota; null if all does.</param>
    public void Report(string? shortage)
    {
        var result = AddUp();
        if (typed.SchemaConflict is { } schemaConflict)
        {
            var fitness = result.Fitness with { Findings = ReleaseFitness.SchemaConflict };
            result = result with { Fitness = fitness, Conflict = schemaConflict };
        }
        else if (shortage is not null)
        {
            var fitness = result.Fitness with { Findings = ReleaseFitness.Shortage };
            result = result with { Fitness = fitness, Conflict = shortage };
        }

        // The node always admits a release that has no findings. Assuming that now lets the first WriterStamp record it, which
        // saves writing a second one.
        typed.IsAdmitted |= result.Fitness is { IsChecking: false, Findings: 0 };
        if (result.Conflict is not null && _reported.Conflict is null)
        {
            replica.Log.Warning("{Server} failed its data check: {Conflict}", replica.Settings.PersistenceId, result.Conflict);
        }

        if (result != _reported)
        {
            _reported = result;
            replica.Metrics.ReleaseConflict = result.Conflict;
            replica.Node.Tell(result);
        }
    }

    private DataChecked AddUp()
    {
        var checkedTerm = state.LastAppliedTerm;
        var findings = 0L;
        var hasWork = false;
        string? example = null;
        foreach (var (machine, _, _) in typed.Slots.Targets)
        {
            var check = machine.Rows.Check!;
            hasWork = hasWork || !check.IsComplete || machine.IsBackfillDue(typed.Level);
            if (!check.IsComplete)
            {
                checkedTerm = Math.Min(checkedTerm, check.IsScanning ? 0 : _reported.Fitness.CheckedTerm);
            }

            if (check.Findings.Count > 0)
            {
                findings += check.Findings.Count;
                example ??= check.Findings.Example;
            }
        }

        var conflict = findings > 1 ? $"{example} (one of {findings} findings)" : example;
        return new DataChecked(new ReleaseFitness(checkedTerm, findings), conflict)
        {
            HasServed = typed.HasServed,
            Progress = hasWork ? GetProgress(checkedTerm) : [],
            SchemaDigest = SchemaDigest,
        };
    }

    private ImmutableArray<DataProgress> GetProgress(long checkedTerm)
    {
        var now = replica.Clock.HighResMonotonicClock;
        if (now < _progressDueAt && checkedTerm == _reported.Fitness.CheckedTerm)
        {
            return _reported.Progress;
        }

        _progressDueAt = now + ProgressInterval;
        var machines = typed.Slots.Targets.Select(static target => target.Machine).ToList();
        return checkedTerm == 0 ? [MeasureCheck(machines)] : [.. MeasureBackfills(machines)];
    }

    private static DataProgress MeasureCheck(List<TypedStateMachine> machines)
    {
        var total = machines.Sum(static one => one.Schema.Tables.Sum(table => one.Rows.Sizes.CountRows(table.Prefix)));
        var remaining = machines.Sum(static one => one.Rows.Check!.CountUnchecked(one.Rows.Sizes));
        return new DataProgress(DataActivity.Check, Table: null, Math.Clamp(total - remaining, 0, total), total);
    }

    private IEnumerable<DataProgress> MeasureBackfills(List<TypedStateMachine> machines)
    {
        // A follower of another build would wait for work that this leader will never do.
        var tables =
            from machine in machines
            where machine.Rows.Sizes.HasTableRows
            where state.IsLeader || machine.Rows.Check!.Stamp?.Build == machine.Rows.Check.Build
            from work in machine.GetBackfill(typed.Level).ListRemaining()
            let remaining = machine.Rows.Sizes.CountRows(work.Table.Prefix) - work.VisitedRows
            group (work.Table.Prefix, work.IsMigration, Remaining: remaining) by work.Table.Name;
        foreach (var slots in tables)
        {
            var total = machines.Sum(machine => machine.Rows.Sizes.CountRows(slots.First().Prefix));
            var done = Math.Clamp(total - slots.Sum(static slot => slot.Remaining), 0, total);
            var activity = slots.Any(static slot => slot.IsMigration) ? DataActivity.Migration : DataActivity.IndexBuild;
            yield return new DataProgress(activity, slots.Key, done, total);
        }
    }
}
