namespace Raft.Actors.Node.Leading;

/// <summary>How long the latest commands took from the leader's log until they were applied.</summary>
internal sealed class Passages
{
    private const int Kept = 100;

    private readonly List<TimeSpan> _latest = new(Kept);
    private int _next;

    /// <summary>That of the last one; zero before the first.</summary>
    public TimeSpan Last { get; private set; }

    /// <summary>Those of the latest hundred; null before the first.</summary>
    public CommandTimes? Times
    {
        get
        {
            TimeSpan[] sorted = [.. _latest.Order()];
            return sorted.Length == 0 ? null : new CommandTimes(sorted[sorted.Length / 2], sorted[^1]);
        }
    }

    /// <summary>One more is applied.</summary>
    public void Add(TimeSpan passage)
    {
        Last = passage;
        if (_latest.Count < Kept)
        {
            _latest.Add(passage);
        }
        else
        {
            _latest[_next] = passage;
            _next = (_next + 1) % Kept;
        }
    }
}
