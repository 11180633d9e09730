using Akka.Configuration;
using Akka.Remote.Transport;
using Google.Protobuf;
using Raft.Actors.Transport.Classic.FastPath;
using Raft.Actors.Transport.Classic.Filtering;
using Raft.Actors.Transport.Classic.Frames;
using Raft.Actors.Transport.Sockets;

namespace Raft.Actors.Transport.Classic.Bypass;

/// <summary>
/// One end of a connection that Akka.Remote does not know. Messages flow from the end that has opened it. Both ends send
/// heartbeats, and close the connection if the other falls silent.
/// </summary>
/// <param name="socket">The connection.</param>
/// <param name="self">The address of this actor system.</param>
/// <param name="peer">The address of the other actor system.</param>
/// <param name="maxFrame">The transport's maximum frame size in bytes.</param>
/// <param name="deliver">Delivers a frame with a message; null at the sending end.</param>
internal sealed class BypassConnection(
    SocketConnection socket, Address self, Address peer, long maxFrame, Action<ByteString>? deliver)
    : IFastPathConnection, IHandleEventListener
{
    private const string Detector = "akka.remote.transport-failure-detector";

    private readonly TaskCompletionSource<bool> _accepted = new(TaskCreationOptions.RunContinuationsAsynchronously);

    // Counted instead of timed, so that a pause of this process is not held against the peer.
    private int _silentIntervals;

    /// <inheritdoc />
    public Address System => peer;

    /// <inheritdoc />
    public Address Self => self;

    /// <inheritdoc />
    public bool IsOpen => !socket.Ended.IsCompleted;

    /// <summary>Completes with true at the peer's first heartbeat, or with false if the connection closes before.</summary>
    public Task<bool> Accepted => _accepted.Task;

    /// <summary>Sends and expects heartbeats until the connection has closed.</summary>
    /// <param name="system">The actor system.</param>
    /// <param name="config">The configuration whose transport failure detector applies.</param>
    public async Task MonitorAsync(ActorSystem system, Config config)
    {
        var interval = config.GetTimeSpan($"{Detector}.heartbeat-interval");
        var limit = 1 + (config.GetTimeSpan($"{Detector}.acceptable-heartbeat-pause") / interval);
        try
        {
            var heartbeats = system.Scheduler.Advanced.ScheduleRepeatedlyCancelable(interval, interval, () => OnInterval(limit));
            await socket.Ended.ConfigureAwait(false);
            heartbeats.Cancel();
        }
        catch (SchedulerException)
        {
            // The actor system has terminated.
            socket.Abort(DisassociateInfo.Shutdown);
        }
    }

    /// <inheritdoc />
    public bool Send(ReadOnlySpan<byte> head, ReadOnlySpan<byte> message, FrameKind kind)
    {
        if (kind == FrameKind.Urgent)
        {
            socket.LinksServers = true;
        }

        return head.Length + message.Length <= maxFrame && socket.Write(head, message, kind);
    }

    /// <inheritdoc />
    public void Notify(IHandleEvent ev)
    {
        Volatile.Write(ref _silentIntervals, 0);
        switch (ev)
        {
            case InboundPayload frame when deliver is not null && InboundFilter.ContainsMessage(frame.Payload.Span):
                deliver(frame.Payload);
                break;
            case InboundPayload frame when ControlFrameRules.ReadFrame(frame.Payload.Span).Command == ControlCommand.Heartbeat:
                _accepted.TrySetResult(true);
                break;
            default:
                _accepted.TrySetResult(false);
                socket.Abort(DisassociateInfo.Unknown);
                break;
        }
    }

    private void OnInterval(double limit)
    {
        if (Interlocked.Increment(ref _silentIntervals) > limit)
        {
            socket.Abort(DisassociateInfo.Unknown);
        }
        else
        {
            socket.Write([], ControlFrame.Heartbeat.Span, FrameKind.Urgent);
        }
    }
}
