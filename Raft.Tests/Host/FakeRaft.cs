namespace Raft.Tests.Host;

/// <summary>
/// A fake Raft actor that responds to each request with the result of a test's callback. A null result sends no response.
/// </summary>
internal sealed class FakeRaft : ReceiveActor
{
    public FakeRaft(Func<IRaftRequest, object?> respond) => Receive<IRaftRequest>(request =>
    {
        if (respond(request) is { } reply)
        {
            Sender.Tell(reply);
        }
    });
}
