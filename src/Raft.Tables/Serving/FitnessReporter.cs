using Akka.Event;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Tables.Releases;

namespace Raft.Tables.Serving;

/// <summary>
/// Turns a replica's data check into a <see cref="ReleaseFitness"/>, which says how much data this build cannot use, and reports
/// each change to the node.
/// </summary>
internal sealed class FitnessReporter(ReplicaContext replica, AppliedState state, TypedState typed)
{
    private static readonly TimeSpan ProgressInterval = TimeSpan.FromMilliseconds(200);

    private DataChecked _reported = new(default, Conflict: null);
    private TimeSpan _progressDueAt;

    private DataCheck Check => typed.Rows.Check!;

    /// <param name="shortage">Describes what does not fit into the quota; null if all does.</param>
    public void Report(string? shortage)
    {
        var result = Summarize();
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

    private DataChecked Summarize()
    {
        var checkedTerm = state.LastAppliedTerm;
        var hasWork = !Check.IsComplete || typed.Machine.GetBackfill(typed.Level).IsDue;
        if (!Check.IsComplete)
        {
            checkedTerm = Math.Min(checkedTerm, Check.IsScanning ? 0 : _reported.Fitness.CheckedTerm);
        }

        var findings = Check.Findings.Count;
        var example = findings > 0 ? Check.Findings.Example : null;
        var conflict = findings > 1 ? $"{example} (one of {findings} findings)" : example;
        return new DataChecked(new ReleaseFitness(checkedTerm, findings), conflict)
        {
            HasServed = typed.HasServed,
            Progress = hasWork ? GetProgress(checkedTerm) : [],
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
        return checkedTerm == 0 ? [MeasureCheck()] : [.. MeasureBackfills()];
    }

    private DataProgress MeasureCheck()
    {
        var sizes = typed.Rows.Sizes;
        var total = typed.Machine.Schema.Tables.Sum(table => sizes.CountRows(table.Prefix));
        var remaining = Check.CountUnchecked(sizes);
        return new DataProgress(DataActivity.Check, Table: null, Math.Clamp(total - remaining, 0, total), total);
    }

    private IEnumerable<DataProgress> MeasureBackfills()
    {
        // A follower of another build would wait for work that this leader will never do.
        var isOwnWork = state.IsLeader || Check.Stamp?.Build == Check.Build;
        if (!typed.Rows.Sizes.HasTableRows || !isOwnWork)
        {
            yield break;
        }

        foreach (var (table, isMigration, visitedRows) in typed.Machine.GetBackfill(typed.Level).ListRemaining())
        {
            var total = typed.Rows.Sizes.CountRows(table.Prefix);
            var activity = isMigration ? DataActivity.Migration : DataActivity.IndexBuild;
            yield return new DataProgress(activity, table.Name, Math.Clamp(visitedRows, 0, total), total);
        }
    }
}
