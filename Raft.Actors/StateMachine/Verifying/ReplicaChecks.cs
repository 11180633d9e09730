using Raft.Actors.Protocol.Stored;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.StateMachine.Verifying;

/// <summary>
/// This replica's part in consistency checks. If its hash differs from the majority's, it is outvoted: it applies nothing from
/// the entry with the check's result onward, and is flagged on disk so that it stays untrusted after a restart.
/// </summary>
internal sealed class ReplicaChecks(
    ReplicaContext replica, StateCondition condition, AppliedState state, StoredMarks marks, BackgroundReaders readers,
    StateScrubs scrubs, StateQuarantine quarantine)
{
    private (IActorRef Reader, long Index, StateHasher Hasher)? _hashing;

    /// <summary>
    /// Handles a log entry that starts or concludes a consistency check. All earlier entries have been applied.
    /// </summary>
    /// <returns>False if the state is out of service, for example because the check has outvoted it.</returns>
    public bool TryCheck(LogEntry entry, ApplyCommitted committed)
    {
        // Ignore a check from before a forced recovery: recovering a group from one server makes that server's state
        // authoritative, whatever the check found.
        if (TermLimits.IsRecoveryBetween(entry.Term, committed.Log.LastTerm))
        {
            return true;
        }

        switch (IntegrityFormat.Decode(entry))
        {
            case CheckStart start when replica.Settings.AreChecksEnabled && !IsSuperseded(entry.Index, committed):
                StopHashing();
                StartHashing(entry.Index, start);
                break;
            case ConsistencyCheck check:
                if (_hashing?.Index <= check.Index)
                {
                    StopHashing();
                }

                // This replica may be down or behind when the operator decides against it, and then never learns of that.
                if (check.Outcome == CheckOutcome.NoMajority && state.Sessions.Dispute is null)
                {
                    quarantine.SaveSnapshot(committed.Group, entry);
                }

                state.Sessions.Dispute = check.Outcome == CheckOutcome.NoMajority ? new Dispute(entry.Term, check) : null;
                state.Sessions.ConfirmedBuild = check.ConfirmedBuild;
                replica.Node.Tell(new CheckConcluded(check));
                if (check.Find(replica.Settings.ServerId, committed.Journal) is { Outcome: ReplicaOutcome.Outvoted })
                {
                    var outvoted = new StateIsolated(check.Summary, entry.Index)
                    {
                        Term = entry.Term,
                        Journal = committed.Journal,
                    };
                    marks.Save(marks.Current with { Outvoted = outvoted });
                    replica.Control.Isolate(outvoted);
                    quarantine.SaveSnapshot(committed.Group, entry);
                }
                else
                {
                    // This replica was not outvoted, so clear the flag of any unfinished repair: the state may have been
                    // rebuilt from the log instead.
                    marks.Save(marks.Current with { IsQuarantined = false, IsDisputed = state.Sessions.Dispute is not null });
                }

                break;
        }

        return condition.Isolation is null;
    }

    /// <summary>
    /// Returns whether a later committed entry concludes or replaces the consistency check at an index. That is true of most
    /// checks when the log is replayed after a restart.
    /// </summary>
    private static bool IsSuperseded(long index, ApplyCommitted committed)
    {
        // The replay is still unchecked here, so its hash must not count against the other replicas.
        if (index <= committed.Expected?.Index)
        {
            return true;
        }

        for (var later = index + 1; later <= committed.CommitIndex; later++)
        {
            if (committed.Log.SlotAt(later).Entry is { } entry && IntegrityFormat.IsCheckEntry(entry)
                && !((IntegrityFormat.Decode(entry) as ConsistencyCheck)?.Index < index))
            {
                return true;
            }
        }

        return false;
    }

    // Recovering a group from one server is the operator's choice of a state.
    public void EndDisputeIfRecovered(LogEntry entry)
    {
        if (state.Sessions.Dispute is { } dispute && TermLimits.IsRecoveryBetween(dispute.Term, entry.Term))
        {
            state.Sessions.Dispute = null;
            state.PublishDispute();
        }
    }

    public bool? IsHashable()
    {
        using var snapshot = readers.TakeCanonicalSnapshot(out var failure);
        readers.OnCheckEnded(BackgroundCheck.Hash, failure);
        return failure is null ? snapshot is not null : null;
    }

    private void StartHashing(long index, CheckStart start)
    {
        replica.Node.Tell(new HashStarted(index, start.Source));
        if (readers.TakeCanonicalSnapshot(out var failure, isRecorded: true) is { } snapshot)
        {
            var hasher = new StateHasher(state.Sessions.CanonicalBytes(), snapshot);

            // An on-disk state may store its hash, which says nothing about the data that it was computed from.
            var steps = start.Scrubs && state.Disk is not null ? scrubs.BeginScrub().Concat(hasher.Steps()) : hasher.Steps();
            _hashing = (readers.Start(steps, snapshot, replica.Settings.Integrity.HashBytesPerSecond), index, hasher);
        }
        else
        {
            readers.OnCheckEnded(BackgroundCheck.Hash, failure);
            replica.Node.Tell(new HashComputed(index, null, IsHashable: failure is null ? false : null));
        }
    }

    public void OnHashEnded(IActorRef reader, Exception? failure)
    {
        if (_hashing is { } hashing && reader.Equals(hashing.Reader))
        {
            _hashing = null;
            readers.OnReadFailed("hash", failure);
            readers.OnCheckEnded(BackgroundCheck.Hash, failure);
            replica.Node.Tell(new HashComputed(hashing.Index, hashing.Hasher.Hash, IsHashable: true));
        }
    }

    public void StopHashing()
    {
        if (_hashing is { } hashing)
        {
            replica.Actor.Stop(hashing.Reader);
            replica.Node.Tell(new HashCancelled(hashing.Index));
            _hashing = null;
        }
    }
}
