using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>The true offsets of the servers' wall clocks, and their history.</summary>
internal sealed class WallClocks(SimulatedCluster cluster)
{
    // A leader goes by a follower's last report for two heartbeat timeouts at most.
    private static readonly TimeSpan ReportAge = TimeSpan.FromSeconds(2.5);

    private readonly Dictionary<ServerId, TimeSpan> _offsets = [];
    private readonly List<(ServerId Server, TimeSpan Offset, TimeSpan Until)> _earlier = [];

    /// <summary>The highest offset that any clock has had. No timestamp in any log is further ahead.</summary>
    private TimeSpan MaxOffset { get; set; }

    /// <summary>The number of recoveries under way, during which no clock steps.</summary>
    public int Recoveries { get; private set; }

    public bool HaveStepped => _earlier.Count > 0;

    /// <summary>The number of servers whose clocks have ever been wrong.</summary>
    public int SteppedCount => _offsets.Count;

    private DateTimeOffset TrueTime => SimulatedScheduler.Epoch + cluster.Now;

    public TimeSpan OffsetOf(ServerId server) => _offsets.GetValueOrDefault(server);

    public bool HasNeverStepped(ServerId server) => !_offsets.ContainsKey(server);

    public void Step(ServerId server, TimeSpan by)
    {
        var offset = OffsetOf(server) + by;
        _earlier.Add((server, OffsetOf(server), cluster.Now));
        _offsets[server] = offset;
        MaxOffset = offset > MaxOffset ? offset : MaxOffset;
        cluster.ProcessesOf(server).ForEach(process => process.StepClock(by));
    }

    /// <summary>Steps all clocks forward as far as a new epoch needs it, which may leave all of them wrong.</summary>
    public void BeginRecovery()
    {
        Recoveries++;
        foreach (var server in cluster.Servers.Where(server => OffsetOf(server) < MaxOffset))
        {
            cluster.Coverage.Add("clock set for a recovery");
            Step(server, MaxOffset - OffsetOf(server));
        }
    }

    public void EndRecovery() => Recoveries--;

    /// <summary>Counts the clocks that have reached a time, or would have without a step that a leader cannot know yet.</summary>
    public int CountReached(DateTimeOffset time) => cluster.Servers.Count(server => TrueTime + OffsetOf(server) >= time
        || _earlier.Exists(old => old.Server == server && cluster.Now - old.Until < ReportAge && TrueTime + old.Offset >= time));

    /// <summary>Returns the latest time that a majority of the voters' clocks has reached.</summary>
    public DateTimeOffset ReadMajority(Configuration configuration) =>
        TrueTime + configuration.Voters.Select(OffsetOf).OrderDescending().ElementAt(configuration.QuorumSize - 1);
}
