using Akka.Event;
using Raft.Actors.LogLines;

namespace Raft.Actors.Replication;

/// <summary>
/// Logs invalid follower responses at most once every 30 seconds, because a sender could flood the log with them.
/// </summary>
internal sealed class RefusedAnswers
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(30);

    private readonly LinePace _pace = new(Interval);

    /// <summary>Logs a rejected response, unless the rate limit suppresses it.</summary>
    public void Say(ILoggingAdapter logger, IPeerAnswer answer, string reason, TimeSpan now)
    {
        if (_pace.IsTold(now, out var inSilence))
        {
            var others = inSilence == 0 ? string.Empty : $" ({inSilence} more were rejected since the last warning)";
            logger.Warning("rejected {MessageType} claiming to be from {Sender}: {Reason}{Suppressed}", answer.GetType().Name, answer.Header.From, reason, others);
        }
    }
}
