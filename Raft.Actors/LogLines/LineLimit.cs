namespace Raft.Actors.LogLines;

/// <summary>
/// Which lines are worth writing about what others cause as often as they like: of each kind one a minute
/// (<see cref="LinePace"/>). Any thread may ask.
/// </summary>
/// <typeparam name="TKind">The kinds. Beyond a thousand it forgets all, because strangers may cause any number.</typeparam>
/// <param name="time">The clock.</param>
internal sealed class LineLimit<TKind>(TimeProvider time)
    where TKind : notnull
{
    /// <summary>The same kind is told again after this long.</summary>
    public static readonly TimeSpan Interval = TimeSpan.FromMinutes(1);

    private const int MaxKinds = 1000;

    private readonly Lock _lock = new();
    private readonly Dictionary<TKind, LinePace> _kinds = [];
    private readonly long _start = time.GetTimestamp();

    /// <summary>Whether to log this line; if so, how many of its kind were left out before it.</summary>
    public bool IsTold(TKind kind, out long inSilence)
    {
        lock (_lock)
        {
            if (!_kinds.TryGetValue(kind, out var pace))
            {
                if (_kinds.Count >= MaxKinds)
                {
                    _kinds.Clear();
                }

                _kinds[kind] = pace = new LinePace(Interval);
            }

            return pace.IsTold(time.GetElapsedTime(_start), out inSilence);
        }
    }

    /// <summary>Forgets the kinds whose cause has ended, so that their next message is logged at once.</summary>
    /// <returns>Whether any of them had been logged.</returns>
    public bool Forget(Func<TKind, bool> hasEnded)
    {
        lock (_lock)
        {
            var ended = _kinds.Keys.Where(hasEnded).ToList();
            ended.ForEach(kind => _kinds.Remove(kind));
            return ended.Count > 0;
        }
    }
}
