using Raft.Actors.Node;

namespace Raft.Simulation.Invariants;

/// <summary>
/// The memory invariants: request floods, slow disks and lost responses must not make a node hold more than its settings
/// allow.
/// </summary>
internal sealed partial class RaftRules
{
    // The number of callbacks that may wait for each queued journal event, and after the last event: the term becoming
    // durable, a vote and its duplicate, the candidate's own requests, a heartbeat, and an acknowledgment for each of the two
    // writes.
    private const int ActionsPerEvent = 8;

    // If the leader's disk is slow, an entry that the followers commit leaves admission control but stays in the journal queue.
    // The backlog is bounded by what arrives within raft.journal.stall-timeout, after which the leader steps down. No simulated
    // workload reaches this number.
    private const int EntriesAheadOfDisk = 1000;

    // The maximum size of a simulated entry, including the overhead that the limits add to its data.
    private const int MaxEntryBytes = 400;

    private void CheckQueues(ServerId server, in NodeObservation now)
    {
        var journal = now.Queues.Journal;
        var (admission, replication) = (settings.Admission, settings.Replication);

        // The journal queue is bounded by a leader's admission limit, or by the entries that a leader can send without a
        // response. The bound applies per queued term, because each term may have a different leader.
        var entries = Math.Max(
            admission.MaxCommandsInFlight + 4L,
            (replication.MaxMessagesInFlight + 1L) * replication.MaxEntriesPerMessage) * (journal.Others + 2);
        if (settings.Snapshots.IsEnabled && now.HasState)
        {
            // Until its state is loaded, a starting node retains its whole journal, because it may have to fall back to an older
            // snapshot. It compacts afterwards. The bound allows for one message accepted just below the limit and for the
            // entries that leaders append on their own. The limit is doubled for uncommitted entries, because only later entries
            // can commit them.
            CheckBound(
                server,
                "log bytes",
                now.Queues.LogBytes,
                (2 * settings.Snapshots.EffectiveMaxLogBytes) + ((replication.MaxEntriesPerMessage + 50L) * MaxEntryBytes));
        }

        // The one SkipEntry request that a stopped state machine needs is admitted even above the in-flight limit.
        CheckBound(server, "commands in flight", now.InFlight, admission.MaxCommandsInFlight + (now.StoppedAt > 0 ? 1 : 0));
        CheckBound(server, "waiting commands", now.Queues.CommandsWaiting, admission.MaxCommandsWaiting);
        CheckBound(server, "waiting reads", now.Queues.ReadsWaiting, admission.MaxReadsWaiting);
        CheckBound(server, "entries queued for its journal", journal.Entries, Math.Max(entries, EntriesAheadOfDisk));
        CheckBound(server, "responses waiting for its journal", journal.Actions, ActionsPerEvent * (journal.Others + 1L));
    }

    private void CheckBound(ServerId server, string what, long count, long bound)
    {
        if (count > bound)
        {
            Report($"unbounded memory: {server} holds {count} {what}, but its settings allow {bound}");
        }
    }
}
