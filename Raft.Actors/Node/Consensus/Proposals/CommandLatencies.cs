namespace Raft.Actors.Node.Consensus.Proposals;

/// <summary>Records the latency of recent commands, from being appended to the leader's log until being applied.</summary>
internal sealed class CommandLatencies
{
    private const int WindowSize = 100;

    private readonly List<TimeSpan> _samples = new(WindowSize);
    private int _next;

    /// <summary>The latency of the most recent command; zero before the first.</summary>
    public TimeSpan Last { get; private set; }

    /// <summary>The median and maximum latency of the last 100 commands; null before the first.</summary>
    public CommandTimes? Times
    {
        get
        {
            TimeSpan[] sorted = [.. _samples.Order()];
            return sorted.Length == 0 ? null : new CommandTimes(sorted[sorted.Length / 2], sorted[^1]);
        }
    }

    /// <summary>Records the latency of an applied command.</summary>
    public void Add(TimeSpan latency)
    {
        Last = latency;
        if (_samples.Count < WindowSize)
        {
            _samples.Add(latency);
        }
        else
        {
            _samples[_next] = latency;
            _next = (_next + 1) % WindowSize;
        }
    }
}
