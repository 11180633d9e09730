using Raft.Simulation.Registers;
using Raft.TestKit.Journal;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Simulation.Invariants;

/// <summary>The invariants for a node's outputs: to its disk, its peers, its state machine and its clients.</summary>
internal sealed partial class RaftRules
{
    private readonly Dictionary<Incarnation, long> _applied = [];
    private readonly Dictionary<long, long> _indexOfCommand = [];
    private readonly HashSet<long> _notDone = [];
    private readonly List<long> _appliedIndexes = [];

    /// <summary>
    /// Checks a journal event as it becomes durable: the term never decreases, a vote never changes within a term, and a
    /// committed entry is not overwritten where the quorum needs it.
    /// </summary>
    public void CheckBecomesDurable(SimulatedServer server, IJournalEvent change)
    {
        var durable = server.Disk.Durable;
        if (change is HardStateChanged hardState)
        {
            if (hardState.Term < durable.Term)
            {
                Report($"{server.Id} wrote term {hardState.Term} after term {durable.Term}");
            }

            var vote = durable.VoteIn(hardState.Term);
            if (!vote.IsNone && vote != hardState.VotedFor)
            {
                Report(
                    $"{server.Id} wrote a vote for {hardState.VotedFor} in term {hardState.Term}, in which it had voted for "
                        + $"{vote}");
            }
        }
        else if (change is EntriesAppended appended)
        {
            if (appended.FirstIndex > durable.LastIndex + 1)
            {
                Report($"{server.Id} wrote entries starting at {appended.FirstIndex}, but its log ends at {durable.LastIndex}");
            }

            CheckOverwrite(server, appended, Math.Min(durable.LastIndex, _committed.LastIndex), durable);
        }
        else if (change is SnapshotBegun begun)
        {
            CheckSnapshotStarted(server, begun);
        }
        else if (change is SnapshotCompleted completed)
        {
            CheckSnapshotCompleted(server, completed);
        }
    }

    /// <summary>
    /// Checks that a committed entry is overwritten only if a quorum still holds it without this server. A stalled disk
    /// eventually performs old writes: an entry, and its replacement from a later leader. Meanwhile, an even later leader may
    /// have committed the original entry on other servers.
    /// </summary>
    private void CheckOverwrite(SimulatedServer server, EntriesAppended appended, long end, DurableLog durable)
    {
        for (var index = appended.FirstIndex; index <= end; index++)
        {
            var isKept = index <= appended.LastIndex
                && appended.Entries[(int)(index - appended.FirstIndex)].Term == durable[index].Term;
            if (!isKept
                && durable[index] == _committed[index]
                && CountHolders(index, durable[index].Term, _commitConfiguration, server) < _commitConfiguration.QuorumSize)
            {
                Report(
                    $"{server.Id} overwrote committed entry {index}/{durable[index].Term} on its disk with a write starting "
                        + $"at {appended.FirstIndex}");
                return;
            }
        }
    }

    /// <summary>Checks that a message that implies durability is not sent before the data is durable.</summary>
    public void CheckSent(SimulatedServer server, IPeerMessage message, string? requester)
    {
        if (server.Disk.IsForeign)
        {
            return;
        }

        var durable = server.Disk.Durable;
        var term = message.Header.Term;
        switch (message)
        {
            case RequestVote when durable.VoteIn(term) != server.Id:
                Report(
                    $"{server.Id} requested votes in term {term}, but its journal holds a vote for {durable.VoteIn(term)} in "
                        + "that term");
                break;
            case VoteResponse { Granted: true } when durable.VoteIn(term) != message.Header.To:
                Report(
                    $"{server.Id} granted {message.Header.To} its vote in term {term}, but its journal holds a vote for "
                        + $"{durable.VoteIn(term)} in that term");
                break;
            case AppendEntriesResponse { Success: true } response:
                if (durable.Term < term)
                {
                    Report($"{server.Id} acknowledged entries in term {term}, but its journal holds term {durable.Term}");
                }

                CheckFollowerAcknowledgment(server, response.Header.To, response.MatchIndex, term);
                break;
            case AppendEntries or Heartbeat when _leaders.GetValueOrDefault(term).Server != server.Id:
                Report($"{server.Id} acted as the leader of term {term}, whose leader is "
                    + $"{_leaders.GetValueOrDefault(term).Server}");
                break;
            case HeartbeatResponse when durable.Term < term && requester?.EndsWith($"-{term}", StringComparison.Ordinal) == true:
                Report($"{server.Id} acknowledged a heartbeat in term {term}, but its journal holds term {durable.Term}");
                break;
        }
    }

    /// <summary>Checks that an entry acknowledged by a follower is on its disk and matches the leader's log.</summary>
    private void CheckFollowerAcknowledgment(SimulatedServer server, ServerId leader, long matchIndex, long term)
    {
        if (server.Disk.HasUnreplayedWrite)
        {
            // Skip the check: a write from before the crash reached the disk only after the node had replayed its journal.
            // The node does not know of that write, and may still acknowledge the log that it recovered.
            return;
        }

        var onDisk = server.Disk.Durable.TermAt(matchIndex);
        if (onDisk is null)
        {
            Report($"{server.Id} acknowledged entry {matchIndex}, but its journal ends at {server.Disk.Durable.LastIndex}");
        }
        else if (_lastObservations.TryGetValue(leader, out var seen)
            && seen.State is { Role: RaftRole.Leader } state
            && state.Term == term
            && matchIndex >= state.Log.BaseIndex
            && state.Log.TermAt(matchIndex) != onDisk)
        {
            Report(
                $"{server.Id} acknowledged {matchIndex}/{onDisk} to {leader}, "
                    + $"which holds {DescribeEntry(state.Log, matchIndex)}");
        }
    }

    /// <summary>Records that a new state machine was created, which starts from the first entry.</summary>
    public void OnStateMachineCreated(Incarnation incarnation) => _applied[incarnation] = 0;

    /// <summary>
    /// Checks state machine safety: only committed commands are applied, each once and in order, and all servers apply the
    /// same command at each index.
    /// </summary>
    public void CheckApplied(SimulatedServer server, Incarnation incarnation, in Command command)
    {
        if (command.Index <= _applied[incarnation])
        {
            Report($"{server.Id} applied entry {command.Index} after entry {_applied[incarnation]}");
        }

        CheckSameCommands(server, _applied[incarnation], command.Index);
        _applied[incarnation] = command.Index;
        if (command.Index > _committed.LastIndex)
        {
            Report(
                $"{server.Id} applied entry {command.Index}/{command.Term}, but leaders have committed only up to "
                    + $"{_committed.LastIndex}");
            return;
        }

        if (_committed[command.Index].Term != command.Term)
        {
            Report(
                $"state machine safety: {server.Id} applied {command.Index}/{command.Term}, but "
                    + $"{command.Index}/{_committed[command.Index].Term} is committed");
        }

        var id = RegisterCommand.Parse(command.Bytes.Span).Id;
        if (!_indexOfCommand.TryAdd(id, command.Index) && _indexOfCommand[id] != command.Index)
        {
            Report(
                $"{server.Id} applied command {id} at entry {command.Index}, but it was already applied at entry "
                    + $"{_indexOfCommand[id]}");
        }

        if (_notDone.Contains(id))
        {
            Report(
                $"{server.Id} applied command {id} at entry {command.Index}, but it was reported to its client as not applied");
        }
    }

    /// <summary>
    /// Checks that all servers agree on which commands are applied and which are suppressed as session duplicates.
    /// </summary>
    private void CheckSameCommands(SimulatedServer server, long last, long index)
    {
        var position = _appliedIndexes.BinarySearch(last + 1);
        position = position < 0 ? ~position : position;
        if (position == _appliedIndexes.Count)
        {
            _appliedIndexes.Add(index);
        }
        else if (_appliedIndexes[position] != index)
        {
            Report(
                $"{server.Id} applied entry {index} directly after entry {last}, but another server applied entry "
                    + $"{_appliedIndexes[position]}");
        }
    }

    public bool WasApplied(Operation operation) => _indexOfCommand.ContainsKey(operation.Id);

    /// <summary>Checks that the entry acknowledged to a client is committed and contains that client's command.</summary>
    public void CheckAcknowledged(Operation operation, long index, long term)
    {
        if (index > _committed.LastIndex || _committed[index].Term != term)
        {
            var committed = index > _committed.LastIndex
                ? $"leaders have committed only up to {_committed.LastIndex}"
                : $"{index}/{_committed[index].Term} is committed";
            Report($"{operation} was acknowledged as entry {index}/{term}, but {committed}");
        }
        else if (!_indexOfCommand.TryGetValue(operation.Id, out var applied) || applied != index)
        {
            Report($"{operation} was acknowledged as entry {index}, but was applied at {applied}");
        }
    }

    /// <summary>
    /// Checks that a bounded-staleness read reflects everything committed earlier than its reported staleness, measured on
    /// the server's clock. The request's arrival is a lower bound on the time of the response.
    /// </summary>
    public void CheckStaleness(ReadResult result, TimeSpan bound, Arrival arrival)
    {
        if (result.Staleness is not { } staleness || staleness > bound || staleness < TimeSpan.Zero)
        {
            Report(
                $"a read with a staleness bound of {bound.TotalMilliseconds} ms reported a staleness of "
                    + $"{result.Staleness?.TotalMilliseconds} ms");
            return;
        }

        var requiredIndex = _committed.LastIndexAt(arrival.Time - (staleness / arrival.ClockRate).Ticks);
        if (result.Index < requiredIndex)
        {
            Report(
                $"staleness: a read that arrived at {new TimeSpan(arrival.Time).TotalSeconds:F6} s was served at index "
                    + $"{result.Index} with a reported staleness of {staleness.TotalMilliseconds:F3} ms, "
                    + $"but entry {requiredIndex} was committed before that");
        }
    }

    /// <summary>
    /// Checks that a command reported as not applied has not been applied, and records that it must never be.
    /// </summary>
    public void CheckNotDone(Operation operation)
    {
        _notDone.Add(operation.Id);
        if (_indexOfCommand.TryGetValue(operation.Id, out var index))
        {
            Report($"{operation} was reported as not applied, but it was applied at entry {index}");
        }
    }
}
