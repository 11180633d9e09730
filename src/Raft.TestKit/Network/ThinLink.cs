namespace Raft.TestKit.Network;

/// <summary>One direction of a link with a bandwidth. Its messages queue, but for those that the transport sends first.</summary>
internal sealed class ThinLink(double bytesPerSecond)
{
    private TimeSpan _busyUntil;

    public long Bytes { get; private set; }

    /// <summary>The longest time that a message has waited for those before it.</summary>
    public TimeSpan LongestWait { get; set; }

    /// <summary>Returns the time until a message has left the link's queue.</summary>
    public TimeSpan Carry(object message, int bytes, TimeSpan now)
    {
        var ownTime = TimeSpan.FromSeconds(bytes / bytesPerSecond);
        if (message is Heartbeat or HeartbeatResponse or RequestPreVote or PreVoteResponse or RequestVote or VoteResponse)
        {
            return ownTime;
        }

        var wait = _busyUntil > now ? _busyUntil - now : TimeSpan.Zero;
        LongestWait = wait > LongestWait ? wait : LongestWait;
        Bytes += bytes;
        _busyUntil = now + wait + ownTime;
        return wait + ownTime;
    }
}
