using Raft.Hosting;
using Raft.Persistence.Client;
using Raft.Tests.Actors.Protocol.Serialization;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Client;

/// <summary>Tests that the caller, the log and the state machine share no mutable object.</summary>
public sealed class OwnershipTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);
    private static readonly Release Collecting = new("collector", new([]), static () => new Collector());

    [Fact]
    public void Buffers_that_are_reused_after_the_response_do_not_change_the_log()
    {
        var deployment = new Deployment(Collecting);
        var late = deployment.Servers.First(server => server != deployment.Group.Leader);
        deployment.Group.Kill(late);
        var buffer = new byte[1];

        foreach (var command in new object[] { buffer, new Memory<byte>(buffer), new ReadOnlyMemory<byte>(buffer) })
        {
            buffer[0]++;
            Assert.IsType<Applied>(deployment.Ask(deployment.Group.Leader, new Apply(command) { Extensions = buffer }));
        }

        buffer[0] = 99;
        deployment.Deploy(Collecting, late);
        Assert.Equal([1, 1, 2, 2, 3, 3], (List<int>)deployment.StateOf(late)!);
    }

    [Fact]
    public async Task Objects_are_copied_in_both_directions()
    {
        await using var runtime = Start();
        var client = runtime.GetClient("collector");
        List<int> command = [0];
        var calls = new List<Task<Applied>>();

        for (; command[0] < 20; command[0]++)
        {
            calls.Add(client.ApplyAsync(command, Timeout));
        }

        var results = (await Task.WhenAll(calls)).Select(static applied => (List<int>)applied.Result!).ToList();
        Assert.Equal(Enumerable.Range(1, 20), results.Select(static result => result.Count).Order());
        results.ForEach(static result => result.Clear());
        (await ReadAsync(client)).Clear();
        Assert.Equal(Enumerable.Range(0, 20), (await ReadAsync(client)).Order());

        static async Task<List<int>> ReadAsync(RaftClient client) =>
            (List<int>)(await client.ReadAsync("all", timeout: Timeout)).Result!;
    }

    [Fact]
    public async Task Dictionary_values_and_events_are_copied()
    {
        await using var runtime = Start();
        var files = runtime.GetDictionary<string, byte[]>("files");
        byte[] buffer = [1];
        var serialized = new EntityPayloadSerializer(runtime.ActorSystem).Write(buffer);

        await files.TryCommitAsync(change =>
        {
            change.Set("first", buffer);
            buffer[0] = 2;
        });

        Assert.Equal([1], (await files.GetAsync("first"))!.Value);
        Assert.Equal([1], serialized.Bytes);
    }

    [Fact]
    public void Published_changes_are_copied()
    {
        var feed = new ChangeFeed(1024);
        byte[] buffer = [1];
        var taken = new List<KeyChange>();

        feed.Applied(default(Command) with { Index = 1 }, new KeyChange(1, buffer, buffer), new KeyChange(1, buffer, null));
        buffer[0] = 2;

        feed.Take(1, [1], 1024, taken, out _, out _);
        Assert.Equal([1, null], taken.Select(static change => (int?)change.Value?.Span[0]));
    }

    private static RaftRuntime Start() => RaftRuntime.Start(static raft => raft
        .UseTemporaryServer()
        .AddHocon("akka.loglevel = OFF")
        .AddGroup("collector", static () => new Collector())
        .AddDictionary<string, byte[]>("files"));

    /// <summary>Appends every number that it receives to a list, and returns that list itself.</summary>
    private sealed class Collector : IStateMachine
    {
        private List<int> _numbers = [];

        public object? Apply(in Command command)
        {
            _numbers.AddRange(command.Value as List<int> ?? [.. command.Bytes.Span, .. command.Extensions.Span]);
            return _numbers;
        }

        public object? Query(object query) => _numbers;

        // The snapshot is not canonical, so that no repair hides a diverged replica.
        public IStateMachineSnapshot TakeSnapshot() =>
            new StreamSnapshot(stream => System.Text.Json.JsonSerializer.Serialize(stream, _numbers));

        public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<List<int>>(numbers => _numbers = numbers);
    }
}
