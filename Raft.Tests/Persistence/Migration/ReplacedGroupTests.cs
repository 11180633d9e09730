using Akka.Event;
using Raft.Actors.Client;
using Raft.Persistence;
using Raft.Persistence.Client;
using Raft.Persistence.Query;

namespace Raft.Tests.Persistence.Migration;

/// <summary>
/// Tests a client whose group is replaced between two requests, so that it sees no failure. The new group has more events than
/// the old one, so only its identity reveals the change.
/// </summary>
public sealed class ReplacedGroupTests : IAsyncLifetime, IDisposable
{
    private readonly EntityGroup _old = new(1, string.Empty);
    private readonly EntityGroup _new = new(1, string.Empty);
    private IActorRef _proxy = null!;
    private RaftClient _client = null!;

    public async Task InitializeAsync()
    {
        await Task.WhenAll(StartAsync(_old, events: 2), StartAsync(_new, events: 6));
        var system = _old[0].ActorSystem;
        var proxy = _proxy = system.ActorOf(Props.Create<Proxy>());
        RouteTo(_old);
        var settings = _old[0].Runtime.ClientSettingsOf("entities") with { Timeout = EntityGroup.WaitTimeout };
        _client = new RaftClient(system.ActorOf(RaftClientActor.Props(settings, _ => proxy, seed: 1)), settings);
        await _client.RequestAsync<RaftStatus>(new GetStatus());
    }

    public Task DisposeAsync() => Task.WhenAll(_old.DisposeAsync(), _new.DisposeAsync());

    public void Dispose()
    {
        _old.Dispose();
        _new.Dispose();
    }

    [Fact]
    public async Task Query_of_the_old_group_gets_no_page_from_the_new_one()
    {
        await using var pages = NewReader().HistoryAsync("order", 0, long.MaxValue).GetAsyncEnumerator();
        Assert.True(await pages.MoveNextAsync());

        RouteTo(_new);

        var failure = await Assert.ThrowsAsync<RaftPersistenceException>(async () => await pages.MoveNextAsync());
        Assert.Contains("lost its data", failure.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Query_of_the_new_group_continues_when_the_client_notices_the_replacement()
    {
        RouteTo(_new);
        await using var pages = NewReader().HistoryAsync("order", 0, long.MaxValue).GetAsyncEnumerator();
        Assert.True(await pages.MoveNextAsync());

        // A refusal makes the client probe its servers.
        _proxy.Tell(new Unavailable("it is starting"));

        Assert.True(await pages.MoveNextAsync());
        Assert.Equal(2, Assert.Single(pages.Current).Data.Number);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Watch_of_the_old_group_gets_no_change_from_the_new_one(long from)
    {
        await using var polls = _client.ReadChangesAsync(from, default, default, TimeSpan.Zero, default).GetAsyncEnumerator();
        Assert.True(await polls.MoveNextAsync());

        RouteTo(_new);

        var failure = await Assert.ThrowsAsync<RaftRequestException>(async () => await polls.MoveNextAsync());
        Assert.IsType<ChangesCompacted>(failure.Failure);
    }

    private static async Task StartAsync(EntityGroup group, int events)
    {
        await group.InitializeAsync();
        var entity = await group.Application.StartAsync("order");
        for (var i = 0; i < events; i++)
        {
            // Each event fills a page.
            await entity.WriteAsync(new string('x', 5000));
        }
    }

    private void RouteTo(EntityGroup group) =>
        _proxy.Tell(RaftClient.ResolveServer(group[0].ActorSystem, group.Addresses[0], "entities"));

    private PageReader NewReader()
    {
        var entities = new EntityClient(_old[0].SettingsWith(string.Empty), _client, [], _old[0].ActorSystem.Scheduler);
        return new PageReader(entities, NoLogger.Instance, isLive: false);
    }

    /// <summary>Forwards requests to the last server that it received. Given a failure, it refuses them until a probe.</summary>
    private sealed class Proxy : UntypedActor
    {
        private IActorRef _server = ActorRefs.Nobody;
        private RaftFailure? _refusal;

        protected override void OnReceive(object message)
        {
            switch (message)
            {
                case IActorRef server:
                    _server = server;
                    break;
                case RaftFailure refusal:
                    _refusal = refusal;
                    break;
                case not GetStatus when _refusal is not null:
                    Sender.Tell(_refusal);
                    break;
                default:
                    _refusal = null;
                    _server.Forward(message);
                    break;
            }
        }
    }
}
