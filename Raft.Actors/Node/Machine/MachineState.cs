using Akka.Event;
using Raft.Actors.Applying;
using Raft.Actors.Durable;
using Raft.Actors.Integrity;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.State;
using Raft.Actors.Replication;
using Raft.Actors.Serialization;
using Raft.Actors.Snapshots;

namespace Raft.Actors.Node.Machine;

/// <summary>
/// The state that this server's state machine has: up to where it was given the log, how far it has come, and the snapshot that
/// it reads a state from. A server without a state has its log and its votes, but can serve nobody.
/// </summary>
internal sealed class MachineState(
    NodeState state, Outbox outbox, VersionSupport version, ReplicaIntegrity integrity, PayloadCodec codec)
{
    private IActorRef _actor = ActorRefs.Nobody;
    private bool _hasAskedVersion;

    // The snapshot whose state the state machine does not support.
    private (StoredSnapshot Snapshot, bool LibraryOnly)? _withheld;

    /// <summary>The version of the commands that it supports.</summary>
    public VersionSupport Version => version;

    /// <summary>How far its state is trusted.</summary>
    public ReplicaIntegrity Integrity => integrity;

    /// <summary>Reads and writes its commands and queries.</summary>
    public PayloadCodec Codec => codec;

    /// <summary>Whether the state machine has said that it keeps its state on disk.</summary>
    public bool IsDurable { get; private set; }

    /// <summary>False while the state machine is to have the state of a snapshot and does not have it yet.</summary>
    public bool HasState { get; private set; } = true;

    /// <summary>The snapshot that the state machine is reading; null where it reads none.</summary>
    public StoredSnapshot? Loading { get; private set; }

    /// <summary>The last entry that the state machine has applied.</summary>
    public long LastApplied { get; private set; }

    /// <summary>The restore by hand that is under way where the state machine is; null where none is.</summary>
    public RestoreStatus? RestoreByHand { get; private set; }

    /// <summary>Gives the reason against removing a server, as of <see cref="LastApplied"/>; null if there is no check.</summary>
    public Func<ServerId, string?>? RemovalCheck { get; private set; }

    /// <summary>Up to where the state machine was given the log, whether it has come so far or not.</summary>
    public long HandedOut { get; private set; }

    /// <summary>The entry at which the state machine threw in two lives in a row; null while it has not.</summary>
    public StateMachineFault? StoppedAt { get; private set; }

    /// <summary>Why this server does without a state. The same words in every life.</summary>
    public string? StoppedInWords => StoppedAt is { } fault
        ? fault.InWords + (fault.IsUnreadable
            ? ". Start this server with the release before, or with one that reads it (docs/state-machines.md, The next release)"
            : ". Mend the state machine, or have the group skip the entry "
                + "(docs/repair.md, A command that no state machine can apply)")
        : null;

    /// <summary>Why a leader takes no commands and no reads; null if it does.</summary>
    public string? WhyStopped => StoppedInWords ?? integrity.WhyIsolated;

    /// <summary>Up to where clients are answered. A state machine that has stopped tells them so, and applies nothing.</summary>
    public long Answered => StoppedAt is null && integrity.Isolation is null ? LastApplied : state.CommitIndex;

    /// <summary>Whether committed entries are not applied, because it is not known yet whether one of them is skipped.</summary>
    public bool IsHeldBack => state.Log.Skips.Limit(state.CommitIndex) < state.CommitIndex;

    /// <summary>Whether the state will be as far as the log without a snapshot of the leader.</summary>
    public bool IsOnItsWay => HasState || Loading is not null || version.IsExceeded;

    /// <summary>Why the state is missing or stands still, for nobody knows how long; null where it follows the log.</summary>
    public string? WhyNoState =>
        version.IsExceeded ? version.ExceededInWords
        : WhyStopped is { } stopped ? stopped
        : HasState ? null
        : Loading is { } snapshot ? $"it still reads its state from the snapshot of entry {snapshot.Index}"
        : IsDurable ? "its state on disk does not fit its log; it waits for the leader's state"
        : "it has no state, for its snapshot cannot be read or holds what the group skips; it waits for a snapshot of the leader";

    /// <summary>The node has started its state machine's actor.</summary>
    public void Start(IActorRef actor) => _actor = actor;

    /// <summary>The state machine has opened its state on disk.</summary>
    public void OnOpened(StateOpened opened)
    {
        IsDurable = true;
        outbox.Logger.Info("{0} has opened its state on disk, at entry {1}", state.Name, opened.Index);
    }

    /// <summary>Whether an actor is the state machine's.</summary>
    public bool Is(IActorRef actor) => actor.Equals(_actor);

    /// <summary>Tells the state machine something.</summary>
    public void Tell(object message) => outbox.Tell(_actor, message);

    /// <summary>Has a query answered, once all that was handed out is applied.</summary>
    public void Answer(object query, IActorRef client) => Tell(RunQueries.One(query, client));

    /// <summary>
    /// Has a read of bounded staleness answered. False, and nothing happens, where this server is too far behind or does not
    /// know.
    /// </summary>
    public bool TryAnswerBounded(PendingRead read, TimeSpan? staleness)
    {
        if (staleness is not { } known || known > read.MaxStaleness)
        {
            return false;
        }

        Tell(RunQueries.One(read.Query!, read.Client, known));
        return true;
    }

    /// <summary>
    /// Answers reads that the group's leader has confirmed, and whose entries were handed out: the queries among them by one
    /// message to the state machine.
    /// </summary>
    /// <param name="confirmed">The reads.</param>
    /// <param name="staleness">How old this server's knowledge of the log may be; null where it does not know.</param>
    public void Answer(IReadOnlyList<PendingRead> confirmed, TimeSpan? staleness)
    {
        var queries = ImmutableArray.CreateBuilder<ClientQuery>(confirmed.Count);
        foreach (var read in confirmed)
        {
            switch (read)
            {
                case { Asked: { } asked }:
                    outbox.Tell(
                        read.Client, new ReadIndexResponse(state.HeaderTo(asked.Header.From), asked.Sequence, state.CommitIndex));
                    break;
                case { AsksForNow: true }:
                    outbox.Tell(read.Client, new ChangesRead(state.CommitIndex + 1, []));
                    break;
                case { Query: null }:
                    outbox.Tell(read.Client, new LeaderVerified(state.Term, state.CommitIndex));
                    break;
                case { MaxStaleness: null, Query: { } query }:
                    queries.Add(new ClientQuery(query, read.Client));
                    break;
                case { MaxStaleness: { } bound }:
                    if (!TryAnswerBounded(read, staleness))
                    {
                        outbox.Tell(read.Client, new TooStale(staleness, bound));
                    }

                    break;
            }
        }

        if (queries.Count > 0)
        {
            Tell(new RunQueries(queries.DrainToImmutable()));
        }
    }

    /// <summary>The state machine has come further.</summary>
    public void Advance(AppliedUpTo applied)
    {
        (LastApplied, RestoreByHand, RemovalCheck) = (applied.Index, applied.Restore, applied.RemovalCheck);
        state.Metrics.LastApplied = applied.Index;
        state.Configurations.Forget(applied.Index);
    }

    /// <summary>
    /// Hands the state machine what is committed, as far as it is known what of it is to be applied, and supported.
    /// </summary>
    /// <param name="replies">The clients that wait, each with its entry.</param>
    public void HandOut(ImmutableArray<PendingReply> replies)
    {
        if (HasState || Loading is not null)
        {
            var skips = state.Log.Skips;
            var limit = version.LimitOf(skips.Limit(state.CommitIndex));
            HandedOut = Math.Max(HandedOut, limit);
            Tell(new ApplyCommitted(state.Log.View, limit, replies)
            {
                Skips = skips.Committed(state.CommitIndex),
                Group = state.Identity.Group,
                Journal = state.Identity.Journal,
            });
        }
        else if (integrity.Isolation is { } isolation)
        {
            foreach (var pending in replies)
            {
                outbox.Tell(pending.Client, new StateMachineFailed(pending.Index, isolation.Reason, Outcome.Unknown));
            }
        }
    }

    /// <summary>The state machine gets the state of a snapshot.</summary>
    /// <param name="snapshot">The snapshot.</param>
    /// <param name="libraryOnly">
    /// Whether only the library's own part of it is read, as the state machine keeps its state itself.
    /// </param>
    public void Load(StoredSnapshot snapshot, bool libraryOnly)
    {
        HasState = false;
        Loading = snapshot;
        if (version.Supports(snapshot))
        {
            Tell(new RestoreState(snapshot, libraryOnly));
        }
        else
        {
            (Loading, _withheld) = (null, (snapshot, libraryOnly));
        }
    }

    /// <summary>The state machine has the state of a snapshot. Only the one that it was told to read last counts.</summary>
    public void OnLoaded(StoredSnapshot snapshot)
    {
        if (Loading != snapshot)
        {
            return;
        }

        outbox.Logger.Info("{0} has the state of the snapshot of entry {1}", state.Name, snapshot.Index);
        if (integrity.Isolation is not null)
        {
            outbox.Logger.Warning("{Server} repaired its state from the leader's", state.Name);
            integrity.OnRepaired();
        }

        (Loading, HasState, HandedOut) = (null, true, Math.Max(HandedOut, snapshot.Index));
        Advance(new AppliedUpTo(Math.Max(LastApplied, snapshot.Index), RestoreByHand));

        // Entries were committed meanwhile. Where the leader's snapshot is taking the log's place, they come with that.
        if (snapshot.Index >= state.Log.BaseIndex)
        {
            HandOut([]);
        }
    }

    /// <summary>
    /// The state machine could not read a snapshot. False where that is not the one that it was told to read last.
    /// </summary>
    public bool TryFailLoad(StoredSnapshot snapshot)
    {
        if (Loading != snapshot)
        {
            return false;
        }

        Loading = null;
        return true;
    }

    /// <summary>The state machine applies nothing more in this life.</summary>
    public void StopAt(StateMachineFault fault) => StoppedAt = fault;

    /// <summary>Marks the state as a copy of the leader's. The mark is stored before that state is taken over.</summary>
    public void MarkAsCopy()
    {
        var wasCopy = integrity.History.IsCopy;
        integrity.OnCopying();
        StoreCopyMark(wasCopy);
    }

    /// <summary>The state machine has reached the result of a check, which may confirm a copy.</summary>
    public void OnCheckConcluded(ConsistencyCheck check)
    {
        var wasCopy = integrity.History.IsCopy;
        integrity.OnConcluded(check);
        StoreCopyMark(wasCopy);
    }

    /// <summary>The state machine has given up its state.</summary>
    public void Isolate(StateIsolated isolation)
    {
        integrity.OnIsolated(isolation);
        HasState = false;
    }

    /// <summary>There is nothing to make a state from.</summary>
    public void Lack() => HasState = false;

    /// <summary>Asks the state machine once, where it is not known to support the version in force.</summary>
    public void AskVersionIfExceeded()
    {
        if (version.IsExceeded && !_hasAskedVersion)
        {
            Tell(TellVersion.Instance);
        }

        _hasAskedVersion = version.IsExceeded;
    }

    /// <summary>The state machine says which version it supports. It was made later than the journal was read.</summary>
    public void LearnVersion(int supported)
    {
        var wasExceeded = version.IsExceeded;
        version.Learn(supported);
        if (version.IsExceeded)
        {
            outbox.Logger.Error("{0} applies nothing and serves nobody: {1}", state.Name, version.ExceededInWords);
            return;
        }

        if (!wasExceeded)
        {
            return;
        }

        _hasAskedVersion = false;
        if (_withheld is var (snapshot, libraryOnly))
        {
            _withheld = null;
            Load(snapshot, libraryOnly);
        }
        else
        {
            HandOut([]);
        }
    }

    private void StoreCopyMark(bool wasCopy)
    {
        if (integrity.History.IsCopy != wasCopy)
        {
            Tell(new CopyMarked(integrity.History.IsCopy));
        }
    }
}
