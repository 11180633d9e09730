namespace Raft.Simulation.Faults;

/// <summary>
/// Asks a server for its bootstrap vote. A server that has state rejects the request. A server that is waiting to be added
/// keeps its vote across crashes, and can still join the group.
/// </summary>
/// <param name="Server">The server that receives the request.</param>
/// <param name="Coordinator">The server to vote for as the one that bootstraps the group.</param>
internal sealed record BootstrapVoteFault(ServerId Server, ServerId Coordinator) : Fault
{
    protected override string Description => $"{Coordinator} asks {Server} for its bootstrap vote";

    public override void Inject(Nemesis nemesis)
    {
        var servers = new[] { Server, Coordinator }.Distinct().Select(id => new Server(id, nemesis.Group.Server(id).Address));
        nemesis.Group.Ask(nemesis.Group.Server(Server), new DiscoveryVoteRequest(Coordinator, new Configuration([.. servers])));
    }
}
