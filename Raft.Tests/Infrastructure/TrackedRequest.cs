using System.Collections.Concurrent;

namespace Raft.Tests.Infrastructure;

/// <summary>The sender of one request, which records every response to it. A correct node sends exactly one.</summary>
public sealed class TrackedRequest(ActorSystem system, TestServer server, string command) : MinimalActorRef
{
    private static long _count;

    private readonly ConcurrentQueue<object> _responses = new();
    private readonly TaskCompletionSource<object> _first = new(TaskCreationOptions.RunContinuationsAsynchronously);

    public TestServer Server => server;

    public string Command => command;

    public ImmutableArray<object> Responses => [.. _responses];

    /// <summary>The first response.</summary>
    public Task<object> Response => _first.Task;

    /// <summary>The outcome that a client can infer from the first response, or null if none has arrived.</summary>
    public RaftOutcome? Outcome =>
        !_first.Task.IsCompleted
            ? null
            : _first.Task.Result is RaftFailure failure ? failure.Outcome
            : Raft.RaftOutcome.Done;

    public override ActorPath Path { get; } =
        new RootActorPath(new Address("akka", "raft-test")) / "inquiries" / $"{Interlocked.Increment(ref _count)}";

    public override IActorRefProvider Provider => ((ExtendedActorSystem)system).Provider;

    public override string ToString() => $"{command} at {server.Id}: {string.Join(" then ", _responses)}";

    protected override void TellInternal(object message, IActorRef sender)
    {
        _responses.Enqueue(message);
        _first.TrySetResult(message);
    }
}
