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
        Timers.StartPeriodicTimer(Tick.Ask, Tick.Ask, interval);
        Timers.StartSingleTimer(Tick.Over, Tick.Over, timeout);
        Ask();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick.Ask:
                Ask();
                break;
            case Tick.Over:
                Finish(hasAnswered: false);
                break;
            case PreVoteResponse response when link.IsAnswer(response.Header) && response.CampaignTerm == link.Term:
                Finish(hasAnswered: true);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    /// <summary>
    /// Sends a probe. Probes are repeated because messages can be lost and a starting server does not respond yet.
    /// </summary>
    private void Ask() => link.Peer.Tell(new RequestPreVote(link.Header, 0, 0), Self);

    private void Finish(bool hasAnswered)
    {
        Context.Parent.Tell(new ServerProbed(link.Term, hasAnswered), Self);
        Context.Stop(Self);
    }

    private enum Tick
    {
        Ask,
        Over,
    }
}
