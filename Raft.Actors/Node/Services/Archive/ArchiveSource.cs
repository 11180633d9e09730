using System.Text;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Disk;
using Raft.Actors.Node.Services.Restore;

namespace Raft.Actors.Node.Services.Archive;

/// <summary>
/// The node's side of the log archive (docs/internals/archive.md): it passes entries to the process's archiver, and knows which
/// the archive still needs. Only an erasure waits for the archiver.
/// </summary>
/// <remarks>
/// Only applied entries are archived. They include every acknowledged write, and no command at which the state machine stops
/// until an operator skips it.
/// </remarks>
internal sealed class ArchiveSource(
    NodeState state, NodeOutput output, StateMachineProxy machine, DiskReserve disk, InitRule init)
{
    private long _retainAfter;
    private long _reads;
    private long? _ledTerm;
    private long _wakeRequests;
    private WakeArchiver _baseRequest = new();
    private IActorRef? _subscriber;

    // What the archiver was last woken for.
    private (long Term, bool IsLeader, long SnapshotIndex, long WakeRequests) _notified;

    /// <summary>
    /// The index after which the archive needs the entries; null if it needs none. Followers retain them too, because one may
    /// have to continue the archive. What the archiver knows may be outdated, or nothing yet, so an index before the log's start
    /// retains all that is left. The compactor limits that, as it does for a follower.
    /// </summary>
    public long? RetainAfter =>
        state.Settings.IsLogArchived && disk.Shortage is null ? Math.Max(_retainAfter, state.Log.BaseIndex) : null;

    /// <summary>Returns whether the archive is not known to have the entries up to an index, although it needs them.</summary>
    public bool Lacks(long index) => state.Settings.IsLogArchived && _retainAfter + 1 < index;

    public void OnElected() => _ledTerm = state.Term;

    public void OnWake(WakeArchiver request)
    {
        _wakeRequests++;
        if (request.BaseAfter > _baseRequest.BaseAfter && request.BaseAfter <= state.CommitIndex)
        {
            _baseRequest = request;
        }
    }

    /// <summary>Wakes the archiver for a new leadership, for a request, and for a snapshot, which compaction follows.</summary>
    public void WakeIfDue(long snapshotIndex)
    {
        var current = (state.Term, state.Role == RaftRole.Leader, snapshotIndex, _wakeRequests);
        if (_subscriber is not null && current != _notified)
        {
            output.Tell(_subscriber, Akka.Done.Instance);
            _subscriber = null;
            _notified = current;
        }
    }

    public void OnRead(ReadAppliedEntries request, TimeSpan staleness, long? clockOffset)
    {
        _subscriber = request.Subscriber ?? _subscriber;
        _retainAfter = request.RetainAfter ?? _retainAfter;
        var log = state.Log.View;
        var isLeader = state.Role == RaftRole.Leader;
        var lastAcknowledged = machine.StoppedReason is null ? machine.LastDispatched : machine.LastApplied;
        var applied = new AppliedEntries(state.Identity.Group, state.Term, machine.LastApplied)
        {
            Compacted = (log.BaseIndex, log.BaseTerm),
            LogTime = machine.Applied.LogTime,
            ClockOffset = clockOffset,
            Build = machine.Profile.HasTransactions ? 0 : HashOf(state.Identity.Build),
            WakeRequests = _wakeRequests,
            BaseRequest = _baseRequest,
            IsLeader = isLeader && log.TermAt(machine.LastApplied) == state.Term,
            IsLastLeader = _ledTerm is not null && log.TermAt(lastAcknowledged) == _ledTerm,
            LastAcknowledged = lastAcknowledged,
            HasLostFiles = state.Safety.LostFiles is not null,
            Staleness = staleness,
            LeaderAddress = isLeader ? null : state.LeaderAddress,
            IsWaiting = state.Configuration.IsWaiting,
            NeedsInit = state.Configuration.IsWaiting && init.NeedsInit != false,
            PreviousTerm = request.After is { } previous ? log.TermAt(previous) : null,
            Skips = state.Log.Skips.Committed(state.CommitIndex),
        };
        if (request.After is not { } after || after < log.BaseIndex || after >= applied.LastApplied)
        {
            output.Tell(output.Sender, applied);
            return;
        }

        var settings = state.Settings;
        var read = new ArchiveRead(log, after, request.MaxBytes, applied, output.Sender);
        output.Spawn(Props.Create(() => new ArchiveReadActor(settings, read)).On(settings.Dispatcher), $"archive-{++_reads}");
    }

    private static uint HashOf(ServerBuild? build) => (uint)Capabilities.Hash(Encoding.UTF8.GetBytes($"{build?.Build}"));
}
