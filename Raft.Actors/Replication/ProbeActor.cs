namespace Raft.Actors.Replication;

/// <summary>
/// Checks, on behalf of the leader, that a server with a given ID is reachable at an address before the configuration
/// includes it. The probe is a pre-vote request, because every version responds to it and it has no side effects. A server of
/// another group does not respond.
/// </summary>
internal sealed class ProbeActor(FollowerLink link, TimeSpan interval, TimeSpan timeout) : UntypedActor, IWithTimers
{
    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart()
    {
        Timers.StartPeriodicTimer(Tick.Probe, Tick.Probe, interval);
        Timers.StartSingleTimer(Tick.Timeout, Tick.Timeout, timeout);
        SendProbe();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick.Probe:
                SendProbe();
                break;
            case Tick.Timeout:
                Finish(hasResponded: false);
                break;
            case PreVoteResponse response when link.IsResponseFromFollower(response.Header) && response.CampaignTerm == link.Term:
                Finish(hasResponded: true);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>
    /// Sends a probe. Probes are repeated because messages can be lost and a starting server does not respond yet.
    /// </summary>
    private void SendProbe() => link.Peer.Tell(new RequestPreVote(link.Header, 0, 0), Self);

    private void Finish(bool hasResponded)
    {
        Context.Parent.Tell(new ServerProbed(link.Term, hasResponded), Self);
        Context.Stop(Self);
    }

    private enum Tick
    {
        Probe,
        Timeout,
    }
}
