using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Raft.Hosting;
using Raft.TestKit;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Tables.Transactions;

public sealed class TypedStateMachineTests
{
    public static TheoryData<Func<object>, string> Mistakes => new()
    {
        { static () => new WithField(), "WithField._count can change, but is not part of State" },
        { static () => new WithCollection(), "WithCollection.Seen can change, but is not part of State" },
        { static () => new Declared(static machine => machine.UseState()), "uses its state outside of a handler" },
        { static () => new Declared(static machine => machine.HandleTwice()), "which overlap" },
        { static () => new Declared(static machine => machine.DropResult()), "use Command<Forget, Boolean>" },
        { static () => new Declared(static machine => machine.HandleAsynchronously()), "is async" },
        { static () => new Scripted<Dictionary<string, int>>(), "the state is a collection (Dictionary)" },
        { static () => new Scripted<(int, List<int>)>(), "Item2 is a collection (List)" },
        { static () => new Scripted<Table<int[], int>>(), "cannot be a key" },
        { static () => new Scripted<Table<int, Agenda>>().Validate(), "Agenda.Rung" },
        { static () => new WithoutInitialState(), "pass the initial state to the base constructor" },
    };

    [Theory]
    [MemberData(nameof(Mistakes), DisableDiscoveryEnumeration = true)]
    public void Mistake_in_the_class_is_refused_at_once(Func<object> create, string message) =>
        Assert.Contains(message, Assert.ThrowsAny<Exception>(create).Message, StringComparison.Ordinal);

    [Fact]
    public async Task Command_without_a_handler_never_enters_the_log()
    {
        var group = new RaftTestGroup(3, static () => new Planner());
        var (_, before) = await group.Client().ReadWithRevisionAsync(new GetRung());

        // These are a result's type, a query, a string and bytes, which the codec all knows.
        foreach (var command in new object[] { new Rung("a", 1, default), new GetRung(), "text", new byte[] { 0xE1 } })
        {
            var failure = Assert.Throws<RaftRequestException>(() => group.Apply(command)).Failure;
            Assert.Contains("Planner has no handler", Assert.IsType<InvalidRequest>(failure).Reason, StringComparison.Ordinal);
        }

        Assert.Equal(before, (await group.Client().ReadWithRevisionAsync(new GetRung())).Revision);
    }

    [Fact]
    public void Timers_and_messages_survive_snapshots_and_faults()
    {
        var simulation = new RaftSimulation(static () => new Planner()) { Queries = [new GetRung()] };

        Assert.True(simulation.Run(seed: 1, Any).Restores > 0);

        static IRaftCommand Any(Random random) => random.Next(4) switch
        {
            0 => new Remind($"{random.Next(9)}", TimeSpan.FromSeconds(random.Next(9))),
            1 => new Remind($"{random.Next(9)}", Time: DateTimeOffset.UnixEpoch),
            2 => new Forget($"{random.Next(9)}"),
            _ => new Post("text", $"{random.Next(3)}"),
        };
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Constructor_gets_services()
    {
        var builder = new HostApplicationBuilder();
        builder.Services.AddSingleton(new Letter("hello")).AddRaft(static raft => raft
            .UseTemporaryServer().AddGroup<Greeter>("greeter"));
        using var host = builder.Build();
        await host.StartAsync();
        var timeout = TimeSpan.FromMinutes(1);

        var greeting = await host.Services.GetRequiredService<IRaftGroup>().ApplyAsync(new Greet(), timeout);

        Assert.Equal("hello"u8.ToArray(), greeting);
        await host.StopAsync();
    }

    private sealed record Greet : IRaftCommand<byte[]>;

    private sealed class Greeter : TypedStateMachine<int>
    {
        public Greeter(Letter greeting, ILogger<Greeter> logger) =>
            Command<Greet, byte[]>(_ => logger is null ? [] : System.Text.Encoding.UTF8.GetBytes(greeting.Text));
    }

    private sealed class WithField : TypedStateMachine<int>
    {
        private int _count;

        public WithField() => Command<Post>(_ => State = ++_count);
    }

    private sealed class WithCollection : TypedStateMachine<int>
    {
        public List<string> Seen { get; } = [];
    }

    private sealed class WithoutInitialState : TypedStateMachine<Letter>;

    private sealed class Declared : TypedStateMachine<Table<int, Rung>>
    {
        public Declared(Action<Declared> declare) => declare(this);

        public void UseState() => State.Clear();

        public void HandleTwice()
        {
            Command<Post>(static _ => { });
            Command<IRaftCommand>(static _ => { });
        }

        public void DropResult() => Command<Forget>(static _ => { });

        public void HandleAsynchronously() => Command<Post>(static async _ => await Task.Yield());
    }
}
