using Raft.Actors.Node;
using Raft.Simulation.Registers;
using Raft.TestKit.World;

namespace Raft.Simulation.Invariants;

/// <summary>The invariants for the disk reserve.</summary>
internal sealed partial class RaftRules
{
    // For each server, the time since which all its measurements have found its disk low.
    private readonly Dictionary<ServerId, long> _lowSince = [];

    // For each term, when its leader was elected, and what its clock showed then.
    private readonly Dictionary<long, (long Time, TimeSpan Clock)> _termStarts = [];

    public void OnDiskMeasured(ServerId server, bool isLow)
    {
        if (isLow)
        {
            _lowSince.TryAdd(server, world.Now);
        }
        else
        {
            _lowSince.Remove(server);
        }
    }

    /// <summary>Checks that only writes are refused for lack of space.</summary>
    public void CheckDiskFull(Operation operation)
    {
        if (!RegisterMachine.IsWrite(operation.Kind))
        {
            Report($"disk reserve: {operation} was refused for lack of space, but it may use the reserve");
        }
    }

    /// <summary>
    /// Checks that a leader appends no write when it must know that every voter's disk is low: they have been since before its
    /// election, and it has led for long enough, by its own clock, to have heard from each or to have given up on it. A leader
    /// that is removing itself knows no voter's disk if they are all silent, and may append then.
    /// </summary>
    private void CheckDiskReserve(ServerId leader, Incarnation incarnation, in NodeObservation? before, in NodeObservation now)
    {
        var clock = world.Elapsed * incarnation.ClockRate;
        if (before is not { Role: RaftRole.Leader } old || old.Term != now.Term)
        {
            _termStarts[now.Term] = (world.Now, clock);
            return;
        }

        var start = _termStarts[now.Term];
        for (var index = Math.Max(old.Log.LastIndex, now.Log.BaseIndex) + 1; index <= now.Log.LastIndex; index++)
        {
            if (_lowSince.Count > 0 && EntryOf(leader, now.Log, index) is { Kind: EntryKind.Command } entry
                && clock - start.Clock > 2 * settings.HeartbeatTimeout
                && now.Configuration.IsVoter(leader)
                && now.Configuration.Voters.All(voter => _lowSince.TryGetValue(voter, out var since) && since < start.Time)
                && RegisterMachine.IsWrite(RegisterCommand.Parse(entry.Data.Bytes.Span).Kind))
            {
                Report($"disk reserve: {leader} appended a write at entry {index}, but the disks of all voters are low");
            }
        }
    }
}
