using Raft.Actors.StateMachine.Replica;
using Raft.Actors.Storage.Snapshots;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Simulation.Invariants;

/// <summary>
/// The invariants for snapshots: a snapshot contains only committed state, and restoring it yields the state that other
/// servers had at its index.
/// </summary>
internal sealed partial class RaftRules
{
    // Keyed by the index of the last command and the number of the last manual restore.
    private readonly Dictionary<(long Index, long Restored), (ulong Digest, string Server)> _states = new()
    {
        [(0, 0)] = (Digest.Start, "a fresh state machine"),
    };
    private readonly Dictionary<long, long> _manualRestoreIndexes = [];

    /// <summary>The number of snapshots taken or installed.</summary>
    public int Snapshots { get; private set; }

    /// <summary>The number of snapshots that were installed from a leader and replaced the log.</summary>
    public int Installed { get; private set; }

    /// <summary>
    /// Checks that a snapshot number is never reused, because a late write from the first use would corrupt the second
    /// snapshot (mutation "snapshot number reused").
    /// </summary>
    private void CheckSnapshotStarted(SimulatedServer server, SnapshotBegun begun)
    {
        var highest = server.Disk.Durable.SnapshotNumber;
        if (begun.Number <= highest)
        {
            Report($"{server.Id} started snapshot number {begun.Number}, but has already used {highest}");
        }
    }

    /// <summary>Checks a completed snapshot: all its chunks are in the store, and it ends at a committed entry.</summary>
    private void CheckSnapshotCompleted(SimulatedServer server, SnapshotCompleted completed)
    {
        var durable = server.Disk.Durable;
        var newest = completed.Newest;
        Snapshots++;
        Installed += completed.DiscardsLog ? 1 : 0;
        var vote = durable.VoteIn(completed.Term);
        if (completed.Term < durable.Term || (completed.Term == durable.Term && !vote.IsNone && completed.VotedFor != vote))
        {
            Report(
                $"{server.Id} wrote a snapshot in term {completed.Term} with a vote for {completed.VotedFor}, but is in term "
                    + $"{durable.Term} with a vote for {durable.VoteIn(completed.Term)}");
        }

        if (newest.Index > _committed.LastIndex || _committed[newest.Index].Term != newest.Content.Term)
        {
            Report($"{server.Id} has a snapshot of {newest.Index}/{newest.Content.Term}, but that entry is not committed");
            return;
        }

        if (completed.DiscardsLog == (durable.TermAt(newest.Index) == newest.Content.Term))
        {
            Report(
                $"{server.Id} has {newest.Index}/{durable.TermAt(newest.Index)} and a snapshot of "
                    + $"{newest.Index}/{newest.Content.Term}, and {(completed.DiscardsLog ? "discards" : "keeps")} its log");
        }

        if (!newest.Content.Configuration.Equals(ConfigurationAt(newest.Index)))
        {
            Report(
                $"{server.Id} has a snapshot of {newest.Index} with the configuration {newest.Content.Configuration}, but "
                    + $"{ConfigurationAt(newest.Index)} is committed there");
        }

        var synced = server.Disk.State.Synced is { } commit ? Bookmark.Read(commit.Bookmark, out _).Index : 0;
        if (Checkpoint.Is(newest.Content) && synced < newest.Index && !server.Disk.Snapshots.WasDamaged)
        {
            Report($"{server.Id} may compact its log up to {newest.Index}, but its state is synced only up to {synced}");
        }

        for (var chunk = 1; chunk <= newest.Chunks; chunk++)
        {
            var sequenceNr = SnapshotKeys.SequenceNr(newest.Number, chunk);
            if (server.Disk.Snapshots.FindAtOrBelow(sequenceNr)?.SequenceNr != sequenceNr && !server.Disk.Snapshots.WasDamaged)
            {
                Report(
                    $"{server.Id} marked snapshot {newest.Number} as complete, but chunk {chunk} of {newest.Chunks} is not in "
                        + "the store");
                return;
            }
        }
    }

    /// <summary>The number of manual restores.</summary>
    public int Replacements => _manualRestoreIndexes.Count;

    /// <summary>Checks that all servers have the same state after each command.</summary>
    public void CheckState(SimulatedServer server, long index, long restored, ulong digest)
    {
        if (!_states.TryAdd((index, restored), (digest, server.Id.Value)) && _states[(index, restored)].Digest != digest)
        {
            Report($"the state of {server.Id} after entry {index} differs from that of {_states[(index, restored)].Server}");
        }
    }

    /// <summary>
    /// Checks that a restored state matches the state after its last command, and is not older than the state that it
    /// replaces.
    /// </summary>
    public void CheckRestored(SimulatedServer server, Incarnation incarnation, long index, long restored, ulong digest)
    {
        if (index < _applied[incarnation])
        {
            Report($"{server.Id} went back from entry {_applied[incarnation]} to the state at entry {index}");
        }

        if (!_states.TryGetValue((index, restored), out var state))
        {
            Report($"{server.Id} restored a state at entry {index} and manual restore {restored}, which no server ever had");
        }
        else if (state.Digest != digest)
        {
            Report($"{server.Id} restored a state at entry {index} that differs from that of {state.Server}");
        }

        _applied[incarnation] = index;
    }

    /// <summary>
    /// Checks that a manual restore takes effect at the same log position on all servers, and only if it was not reported to
    /// its client as not applied.
    /// </summary>
    public void CheckManualRestore(
        SimulatedServer server, long index, long restored, IReadOnlyDictionary<int, long> registers, ulong digest)
    {
        if (!_manualRestoreIndexes.TryAdd(restored, index) && _manualRestoreIndexes[restored] != index)
        {
            Report(
                $"{server.Id} applied manual restore {restored} after entry {index}, but another server applied it after "
                    + $"entry {_manualRestoreIndexes[restored]}");
        }

        if (registers.Values.FirstOrDefault(_notDone.Contains) is > 0 and var operation)
        {
            Report(
                $"{server.Id} applied manual restore {restored}, but it was reported to its client as not applied (operation "
                    + $"{operation})");
        }

        CheckState(server, index, restored, digest);
    }

    /// <summary>Checks that the entry acknowledged for a manual restore is committed.</summary>
    public void CheckManualRestoreAcknowledged(long index, long term)
    {
        if (index > _committed.LastIndex || _committed[index].Term != term)
        {
            Report($"a restore was acknowledged as entry {index}/{term}, which is not committed");
        }
    }
}
