using System.Collections.Concurrent;

namespace Raft.Tests.Infrastructure;

/// <summary>
/// A closed-loop write load: each writer sends its next command after the previous response and follows leader hints. A
/// killed server sends no response, so the outcome of its pending commands is unknown.
/// </summary>
public sealed class TestLoad
{
    private readonly ActorSystem _system;
    private readonly Func<ImmutableArray<TestServer>> _servers;
    private readonly ConcurrentQueue<TrackedRequest> _sent = new();
    private readonly Task[] _writers;
    private volatile bool _isStopping;

    public TestLoad(ActorSystem system, Func<ImmutableArray<TestServer>> servers, int writers)
    {
        _system = system;
        _servers = servers;
        _writers = [.. Enumerable.Range(0, writers).Select(writer => Task.Run(() => WriteAsync(writer)))];
    }

    /// <summary>The number of commands acknowledged so far.</summary>
    public int Acknowledged => _sent.Count(static request => request.Outcome == RaftOutcome.Done);

    /// <summary>Stops the writers and returns all requests that they sent.</summary>
    public async Task<ImmutableArray<TrackedRequest>> StopAsync()
    {
        _isStopping = true;
        await Task.WhenAll(_writers);
        return [.. _sent];
    }

    private async Task WriteAsync(int writer)
    {
        var leader = default(ServerId);
        for (var number = 0; !_isStopping; number++)
        {
            var servers = _servers();
            var server = servers.FirstOrDefault(candidate => candidate.Id == leader)
                ?? servers[(writer + number) % servers.Length];
            var request = new TrackedRequest(_system, server, $"w{writer}.{number}");
            _sent.Enqueue(request);
            server.Supervisor.Tell(new Apply(GroupTest.Bytes(request.Command)), request);
            await Task.WhenAny(request.Response, server.Termination);
            switch (request.Responses.FirstOrDefault())
            {
                case Applied:
                    leader = server.Id;
                    break;
                case NotLeader { LeaderId.IsNone: false } redirect:
                    leader = redirect.LeaderId;
                    break;
                default:
                    // No leader is known. Back off to leave CPU time for the election.
                    leader = default;
                    await Task.Delay(5);
                    break;
            }
        }
    }
}
