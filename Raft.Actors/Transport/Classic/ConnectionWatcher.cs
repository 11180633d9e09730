using Akka.Remote;
using Raft.Actors.Transport.Peers;

namespace Raft.Actors.Transport.Classic;

/// <summary>Turns Akka.Remote's events into <see cref="ConnectionReset"/>, with any transport.</summary>
internal sealed class ConnectionWatcher : UntypedActor, IWithTimers
{
    // Akka.Remote opens its gate with a timer of its own, which may be a tick or two late.
    private static readonly TimeSpan GateMargin = TimeSpan.FromMilliseconds(25);

    private readonly TimeSpan _gate = Context.System.Settings.Config.GetTimeSpan("akka.remote.retry-gate-closed-for");

    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        Context.System.EventStream.Subscribe(Self, typeof(DisassociatedEvent));
        Context.System.EventStream.Subscribe(Self, typeof(AssociatedEvent));
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case AssociationEvent refused when RemoteQuarantines.Of(Context.System).IsBypassed(refused.RemoteAddress):
                // Each of the application's messages opens and loses a connection, which Raft does not use.
                break;
            case DisassociatedEvent closed:
                // Whatever is sent before the gate opens is dropped too.
                var later = new ConnectionReset(closed.RemoteAddress.ToString());
                if (!Timers.IsTimerActive(later))
                {
                    Timers.StartSingleTimer(later, later, _gate + GateMargin);
                }

                break;
            case AssociatedEvent { IsInbound: true } opened:
                // The peer may have noticed the reset later than this process, and lost responses until now.
                Notify(new ConnectionReset(opened.RemoteAddress.ToString()));
                break;
            case ConnectionReset reset:
                Notify(reset);
                break;
        }
    }

    private static void Notify(ConnectionReset reset) => PeerWatch.Of(Context.System).Notify(reset);
}
