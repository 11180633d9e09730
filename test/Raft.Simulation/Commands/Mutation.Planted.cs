using Raft.Simulation.Seeds;

namespace Raft.Simulation.Commands;

/// <summary>The bugs that were planted by someone who had seen only the product's code.</summary>
internal sealed partial record Mutation
{
    private static IEnumerable<Mutation> Planted =>
    [
        ForTyped("planted: backfill keeps its cursor when the plan changes", "Typed/Releases/Backfill.cs",
            "ServedBuilds = stamp.ServedBuilds,",
            "ServedBuilds = stamp.ServedBuilds, BackfillFrom = stamp.BackfillFrom ?? [],", "release"),
        ForTyped("planted: row saved twice forgets its first save", "Typed/Tables/TrackedRow.cs",
            "Stored = next;", "Stored ??= next;"),
        ForTyped("planted: updates skip the unique check while the index is built", "Typed/Tables/OpenIndexes.cs",
            "if (isNewValue && Definition", "if (isNewValue && listed == stored && Definition", "release"),
        ForTyped("planted: range starting at a pending deletion returns the deleted row", "Typed/Rows/RowOverlay.cs",
            "!IsNearer(stored, write, mode)",
            "!IsNearer(stored, write, mode) && !(write.IsTombstone && mode == SeekMode.AtOrAfter)"),
        ForTyped("planted: backfill leaves old index entries behind", "Typed/Tables/OpenTable.cs",
            "Indexes.Update(row.KeySpan, stored, next);", "Indexes.Update(row.KeySpan, before: null, next);", "release"),
        ForTyped("planted: recurring timer stays in log time after a failed run", "Typed/Transactions/CommandContext.cs",
            "timer.ScheduleAt(next.Value) with {", "timer with { Due = next.Value, ScheduledAt = next.Value,"),
        ForTyped("planted: timer proposed before a pause still fires", TimerFiring,
            "EffectControl.Read(input.Rows).Paused.HasFlag(EffectKinds.Timers)",
            "open.Machine.Rows.Control.Paused.HasFlag(EffectKinds.Timers)"),
        ForTyped("planted: discarded claim leaks its concurrency slot", "Typed/Outbox/DeliveryAttempt.cs",
            "bulkhead.Release(this);", "if (State == AttemptState.Running) { bulkhead.Release(this); }"),
        ForTyped("planted: ordering key does not wait for its attempt across terms", "Typed/Outbox/OutboxRelay.cs",
            "return _outbox.IsServed && _attempts.Remove(current.Key);", "return _attempts.Remove(current.Key);"),
        new("planted: lease is trusted again after an abandoned transfer", "Node/Consensus/Leader/LeaderReads.cs",
            "&& !leadership.HasSentTimeoutNow", "&& !(leadership.HasSentTimeoutNow && leadershipTransfer.IsInProgress)"),
        new("planted: truncation keeps a configuration at its first index", "Node/Consensus/State/ConfigurationHistory.cs",
            "appended.Index >= index", "appended.Index > index"),
        new("planted: follower read joins the read index request in flight", "Replication/FollowerReads.cs",
            "_awaitingReadIndex.Enqueue((_sentSequence + 1, read));",
            "_awaitingReadIndex.Enqueue((_acknowledgedSequence + 1, read));"),
        new("planted: compaction deletes a segment with one live event",
            "Storage/Segments/SegmentedLog.cs",
            "_segments[0].LastSequenceNr <= DeletedTo)",
            "_segments[0].LastSequenceNr <= DeletedTo + 1)") { Kind = SimulationKind.Storage },
        new("planted: snapshot chunks are not synced", "Storage/Chunks/ChunkFolder.cs",
            "Write, isDurable: true", "Write, isDurable: false") { Kind = SimulationKind.Storage },
        ForProduct("planted: session loaded from a snapshot forgets its highest sequence",
            "StateMachine/Sessions/ClientSession.cs",
            "session._highestBegun = Math.Max(session._highestBegun, sequence);",
            "session._highestBegun = Math.Min(session._highestBegun, sequence);"),
        ForProduct("planted: client forgets an earlier unknown outcome", "Client/ClientCall.cs",
            "_hasUnknownOutcome |= failure", "_hasUnknownOutcome = failure"),
        ForProduct("planted: watch at the last evicted revision is not told of compaction",
            "StateMachine/Watching/ChangeFeed.cs",
            "_compactedIndex = _changes[_first].Index;", "_compactedIndex = _changes[_first].Index - 1;")
            with { Needs = "dictionary" },
        ForTyped("planted: restore lifts an operator's pause", "Typed/Rows/EffectControl.cs",
            "Paused | backup.Paused", "backup.Paused", "backup,restore"),
        ForPackage("planted: health verdict looks only at the weakest group", "Hosting/Health/ClusterHealth.cs",
            "if (Troubled is not null)", "if (Weakest.Problem is not null)"),
    ];
}
