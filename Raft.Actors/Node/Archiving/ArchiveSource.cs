using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node.Applying;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.State;

namespace Raft.Actors.Node.Archiving;

/// <summary>
/// The node's side of the log archive (docs/internals/archive.md): it passes entries to the process's archiver, and knows which
/// the archive still needs. The archiver only ever asks, so the node never waits for it.
/// </summary>
/// <remarks>
/// Only applied entries are archived. They include every acknowledged write, and no command at which the state machine stops
/// until an operator skips it.
/// </remarks>
internal sealed class ArchiveSource(NodeState state, NodeEffects effects, StateMachineProxy machine)
{
    private long _retainAfter;
    private long _reads;
    private long? _ledTerm;

    /// <summary>
    /// The index after which the archive needs the entries; null if it needs none. Followers retain them too, because one may
    /// have to continue the archive. What the archiver knows may be outdated, or nothing yet, so an index before the log's start
    /// retains all that is left. The compactor limits that, as it does for a follower.
    /// </summary>
    public long? RetainAfter =>
        state.Settings.IsLogArchived && state.Disk.Shortage is null ? Math.Max(_retainAfter, state.Log.BaseIndex) : null;

    public void OnElected() => _ledTerm = state.Term;

    public void OnRead(ReadAppliedEntries request, TimeSpan staleness)
    {
        _retainAfter = request.RetainAfter ?? _retainAfter;
        var log = state.Log.View;
        var isLeader = state.Role == RaftRole.Leader;
        var lastAcknowledged = machine.StoppedReason is null ? machine.LastDispatched : machine.LastApplied;
        var applied = new AppliedEntries(state.Identity.Group, state.Term, log.BaseIndex, machine.LastApplied)
        {
            IsLeader = isLeader && log.TermAt(machine.LastApplied) == state.Term,
            IsLastLeader = _ledTerm is not null && log.TermAt(lastAcknowledged) == _ledTerm,
            LastAcknowledged = lastAcknowledged,
            Staleness = staleness,
            LeaderAddress = isLeader ? null : state.LeaderAddress,
            IsAwaitingRestore = state.Configuration.IsAwaitingRestore,
            PreviousTerm = request.After is { } previous ? log.TermAt(previous) : null,
            Skips = state.Log.Skips.Committed(state.CommitIndex),
        };
        if (request.After is not { } after || after < log.BaseIndex || after >= applied.LastApplied)
        {
            effects.Tell(effects.Sender, applied);
            return;
        }

        var settings = state.Settings;
        var read = new ArchiveRead(log, after, request.MaxBytes, applied, effects.Sender);
        effects.Spawn(Props.Create(() => new ArchiveReadActor(settings, read)).On(settings.Dispatcher), $"archive-{++_reads}");
    }
}
