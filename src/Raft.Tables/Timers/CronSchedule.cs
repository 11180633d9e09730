using Cronos;

namespace Raft.Tables.Timers;

/// <summary>
/// Finds the instants at which a zone's clocks match a cron expression. A skipped time matches at the transition. A repeated time
/// matches the first time, and both times if the expression is an interval.
/// </summary>
/// <remarks>
/// Cronos relies on .NET to recognize skipped and repeated times, which fails if a zone's saving is negative
/// (test/Workarounds/cronos-next-run-is-not-later-in-dublin.sh). So Cronos matches only the calendar here, and the zone
/// supplies only its offset at an instant. Private members count in seconds since the Unix epoch.
/// </remarks>
internal sealed class CronSchedule
{
    private const int FieldsWithSeconds = 6;
    private const int DateFields = 3;

    // No zone has two transitions within this time, or moves its clocks by more.
    private const long Day = 24 * 60 * 60;

    private readonly CronExpression _expression;
    private readonly TimeZoneInfo _zone;
    private readonly bool _isInterval;

    /// <exception cref="ArgumentException">The expression is malformed.</exception>
    public CronSchedule(string cron, TimeZoneInfo zone)
    {
        var fields = cron.Split([' ', '\t'], StringSplitOptions.RemoveEmptyEntries);
        _expression = Parse(cron, fields.Length == FieldsWithSeconds ? CronFormat.IncludeSeconds : CronFormat.Standard);
        _zone = zone;
        _isInterval = fields is [var macro]
            ? macro.ToUpperInvariant() is "@HOURLY" or "@EVERY_MINUTE" or "@EVERY_SECOND"
            : fields.SkipLast(DateFields).Any(static field => field.AsSpan().IndexOfAny("*?-/") >= 0);
    }

    /// <summary>Returns the first match after a time; null if there is none.</summary>
    public DateTimeOffset? FindNext(DateTimeOffset after)
    {
        var position = after.ToUnixTimeSeconds();
        var isInclusive = false;
        while (FindLocalMatch(ToLocal(position), isInclusive) is { } local)
        {
            var match = local - OffsetAt(position);
            var transition = FindTransition(position, match);
            position = transition ?? match;
            isInclusive = transition is not null;
            var isSkipped = local < ToLocal(position);
            if (isSkipped || (transition is null && (_isInterval || !IsRepeated(match))))
            {
                return DateTimeOffset.FromUnixTimeSeconds(position);
            }
        }

        return null;
    }

    private static CronExpression Parse(string cron, CronFormat format)
    {
        try
        {
            return CronExpression.Parse(cron, format);
        }
        catch (CronFormatException cause)
        {
            throw new ArgumentException(
                $"'{cron}' is not a cron expression such as '30 2 * * *' (minute, hour, day, month, weekday): {cause.Message}",
                cause);
        }
    }

    private long OffsetAt(long instant) => (long)_zone.GetUtcOffset(DateTimeOffset.FromUnixTimeSeconds(instant)).TotalSeconds;

    private long ToLocal(long instant) => instant + OffsetAt(instant);

    private long? FindLocalMatch(long from, bool isInclusive) =>
        _expression.GetNextOccurrence(DateTimeOffset.FromUnixTimeSeconds(from), TimeZoneInfo.Utc, isInclusive)
            ?.ToUnixTimeSeconds();

    /// <summary>Returns whether the clocks have shown an instant's local time before.</summary>
    private bool IsRepeated(long instant)
    {
        var setBack = OffsetAt(instant - Day) - OffsetAt(instant);
        return setBack > 0 && ToLocal(instant - setBack) == ToLocal(instant);
    }

    /// <summary>Returns the first instant of a range, including its end, with another offset than at its start.</summary>
    private long? FindTransition(long start, long end)
    {
        var offset = OffsetAt(start);
        var unchanged = start;
        for (var step = Day; unchanged < end;)
        {
            var probe = Math.Min(unchanged + step, end);
            if (OffsetAt(probe) == offset)
            {
                unchanged = probe;
            }
            else if (step == 1)
            {
                return probe;
            }
            else
            {
                step /= 2;
            }
        }

        return null;
    }
}
