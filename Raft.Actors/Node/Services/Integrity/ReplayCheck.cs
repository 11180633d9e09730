using System.Text;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.Node.Services.Integrity;

/// <summary>
/// Selects the recorded hash that a replay must reproduce (docs/internals/integrity.md, Replay check). Only the newest is
/// used, so a start hashes the state once.
/// </summary>
internal sealed class ReplayCheck(NodeState state)
{
    private long _loaded;
    private long _dispatched;
    private bool _isDecided;

    /// <summary>The hash at this server's last graceful stop; null if there is none.</summary>
    public RecordedHash? LastStop { get; set; }

    public RecordedHash? Expected { get; private set; }

    /// <summary>The index of the last command that was dispatched with a client waiting for its result.</summary>
    public long LastRespondedCommand { get; private set; }

    /// <summary>
    /// Whether the state machine still lacks entries up to the expected hash. Once it has them, it compares the hash before it
    /// handles any later request.
    /// </summary>
    public bool IsPending => _dispatched < Expected?.Index;

    /// <summary>Why the state must not be read or copied yet; null if it may be.</summary>
    public string? UncheckedReason => IsPending && _dispatched > _loaded
        ? $"its replay is not checked until it learns that entry {Expected!.Index} is committed"
        : null;

    /// <summary>Starts again, because the state is being replaced by the snapshot at an index.</summary>
    public void Restart(long index)
    {
        _loaded = index;
        _dispatched = index;
        _isDecided = false;
        Expected = null;
    }

    public void NoteResponses(ImmutableArray<PendingReply> replies)
    {
        foreach (var reply in replies)
        {
            if (state.Log.SlotAt(reply.Index).Kind == EntryKind.Command)
            {
                LastRespondedCommand = reply.Index;
            }
        }
    }

    /// <summary>Selects the hash before the entries up to an index are dispatched.</summary>
    public void OnDispatching(long limit, bool hasCaughtUp)
    {
        if (_isDecided || !state.Settings.Integrity.CheckReplay)
        {
            return;
        }

        Expected = FindExpected();
        _dispatched = Math.Max(_dispatched, limit);
        _isDecided = Expected is null ? hasCaughtUp && limit > _loaded : !IsPending;
    }

    private RecordedHash? FindExpected()
    {
        var own = LastStop is { } stop && stop.Journal == state.Identity.Journal && IsAhead(stop) ? stop : null;
        (RecordedHash Hash, ulong Build)? missed = null;
        for (var index = state.Log.LastIndex; index > Math.Max(own?.Index ?? _dispatched, state.Log.BaseIndex); index--)
        {
            if (CheckAt(index) is not { } check || AgreedHashOf(check) is not { } agreed || agreed.Index < own?.Index)
            {
                continue;
            }

            var listed = check.Find(state.Self, state.Identity.Journal);
            if (listed is { Outcome: ReplicaOutcome.Agrees, Hash: { } hash })
            {
                own = agreed with { Hash = hash };
                break;
            }

            if (listed?.Hash is null)
            {
                missed ??= (agreed with { IsOfOthers = true }, check.ConfirmedBuild);
            }
        }

        // The others' later hash overrules this server's own, which a faulty build may have stored before its rollback.
        // But the leader that is upgraded last may have the only state that matches what it has acknowledged.
        if (own is not null)
        {
            return !own.IsAcknowledged && missed?.Hash.Hash.Format == own.Hash.Format
                ? missed.Value.Hash with { Overruled = own }
                : own;
        }

        // With the others' build, a difference would come from this server's snapshot, and the next check repairs that.
        var build = Capabilities.Hash(Encoding.UTF8.GetBytes(state.Identity.Build!.Build));
        return missed?.Build == build ? null : missed?.Hash;
    }

    // The result need not be committed: its hashes prove that the check's first entry is.
    private ConsistencyCheck? CheckAt(long index) => state.Log.SlotAt(index) is { Kind: EntryKind.CheckResult, Entry: { } entry }
        ? (ConsistencyCheck)IntegrityFormat.Decode(entry)
        : null;

    private RecordedHash? AgreedHashOf(ConsistencyCheck check)
    {
        // Replicas hash their states before they apply the check's first entry.
        var index = check.Index - 1;
        var agreeing = check.Replicas.FirstOrDefault(static replica => replica.Outcome == ReplicaOutcome.Agrees);
        if (agreeing?.Hash is not { } hash || state.Log.TermAt(index) is not { } term)
        {
            return null;
        }

        var agreed = new RecordedHash(index, term, hash);
        return IsAhead(agreed) ? agreed : null;
    }

    /// <summary>Returns whether the replay will pass a recorded state, and no skip or forced recovery has revoked it.</summary>
    private bool IsAhead(RecordedHash recorded) =>
        recorded.Index > _dispatched
        && state.Log.TermAt(recorded.Index) == recorded.Term
        && !state.Log.Skips.SpansIndex(recorded.Index)
        && !TermLimits.IsRecoveryBetween(recorded.Term, state.Log.LastTerm);
}
