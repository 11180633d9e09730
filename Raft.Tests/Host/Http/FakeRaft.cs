namespace Raft.Tests.Host.Http;

/// <summary>
/// A fake Raft actor that responds to each request with the result of a test's callback. A null result sends no response.
/// </summary>
internal sealed class FakeRaft : ReceiveActor
{
    public FakeRaft(Func<IRaftRequest, object?> respond) => Receive<IRaftRequest>(request =>
    {
        // The dashboard's history polls in the background, which no test expects.
        if (!Sender.Path.Name.StartsWith("raft-history", StringComparison.Ordinal) && respond(request) is { } reply)
        {
            Sender.Tell(reply);
        }
    });
}
