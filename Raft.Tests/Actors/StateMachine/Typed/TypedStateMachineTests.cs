using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Raft.Hosting;
using Raft.Partitions;
using Raft.TestKit;
using Raft.Tests.Actors.StateMachine.Integrity;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine.Typed;

public sealed class TypedStateMachineTests
{
    public static TheoryData<Func<object>, string> Mistakes => new()
    {
        { static () => new WithField(), "WithField._count can change, but is not part of State" },
        { static () => new WithCollection(), "WithCollection.Seen can change, but is not part of State" },
        { static () => new Declared(static machine => machine.UseState()), "uses State outside of a handler" },
        { static () => new Declared(static machine => machine.HandleTwice()), "which overlap" },
        { static () => new Declared(static machine => machine.DropResult()), "use Command<Forget, Boolean>" },
        { static () => new Declared(static machine => machine.HandleAsynchronously()), "is async" },
        { static () => new WithoutInitialState(), "pass the initial state to the base constructor" },
    };

    [Theory]
    [MemberData(nameof(Mistakes), DisableDiscoveryEnumeration = true)]
    public void Mistake_in_the_class_is_refused_at_once(Func<object> create, string message) =>
        Assert.Contains(message, Assert.ThrowsAny<Exception>(create).Message, StringComparison.Ordinal);

    [Fact]
    public void Command_without_a_handler_never_enters_the_log()
    {
        var group = new RaftTestGroup(3, static () => new Planner());
        var slots = new RaftTestPartitionedGroup(1, 1, static () => new Planner());
        var before = group.Apply(new Announce("a", 1));

        // These are a result's type, a query, a string and bytes, which the codec all knows.
        foreach (var command in new object[] { new Rung("a", 1, default), new GetRung(), "text", new byte[] { 0xE1 } })
        {
            Action[] attempts = [() => group.Apply(command), () => slots.Apply("key", command)];
            Assert.All(attempts, attempt => Assert.Contains(
                "Planner has no handler",
                Assert.IsType<InvalidRequest>(Assert.Throws<RaftRequestException>(attempt).Failure).Reason,
                StringComparison.Ordinal));
        }

        Assert.Equal(before + 1, group.Apply(new Announce("a", 2)));
    }

    [Fact]
    public void Release_without_the_handler_of_a_pending_timer_refuses_the_snapshot()
    {
        IStateMachine planner = new Planner();
        planner.Apply(new Command(1, 1, default, new Remind("nightly", TimeSpan.FromDays(1)), default, 0));
        using var snapshot = planner.TakeSnapshot();
        IStateMachine next = new Declared(static _ => { });

        var refusal = Assert.ThrowsAny<Exception>(() => CanonicalHash.Restore(snapshot, next.BeginRestore()));

        Assert.Contains("the pending timer 'nightly'", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Timers_and_messages_survive_snapshots_and_faults()
    {
        var simulation = new RaftSimulation(static () => new Planner()) { Queries = [new GetRung()] };

        new StateMachineCheck(static () => new Planner()) { Queries = [new GetRung()] }.Run(Any);
        Assert.True(simulation.Run(seed: 1, Any).Restores > 0);

        static ICommand Any(Random random) => random.Next(4) switch
        {
            0 => new Remind($"{random.Next(9)}", TimeSpan.FromSeconds(random.Next(9))),
            1 => new Remind($"{random.Next(9)}", Time: DateTimeOffset.UnixEpoch),
            2 => new Forget($"{random.Next(9)}"),
            _ => new Post("text", $"{random.Next(3)}"),
        };
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Constructor_gets_services_in_plain_and_partitioned_groups()
    {
        var builder = new HostApplicationBuilder();
        builder.Services.AddSingleton(new Letter("hello")).AddRaft(static raft => raft
            .UseTemporaryServer().AddGroup<Greeter>("plain").AddPartitionedGroup<Greeter>("sharded", partitions: 1));
        using var host = builder.Build();
        await host.StartAsync();
        var timeout = TimeSpan.FromMinutes(1);

        var plain = await host.Services.GetRequiredService<IRaftGroup>().ApplyAsync(new Greet(), timeout);
        var sharded = await host.Services.GetRequiredService<PartitionClient>().For("a").ApplyAsync(new Greet(), timeout);

        Assert.Equal("hello"u8.ToArray(), plain);
        Assert.Equal(plain, sharded);
        await host.StopAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Query_that_changes_the_state_fails_and_is_undone(bool thenThrows)
    {
        var group = new RaftTestGroup(3, static () => new Careless());
        var slots = new RaftTestPartitionedGroup(1, 1, static () => new Careless());
        group.Apply(new Post("a"));
        slots.Apply("key", new Post("a"));
        var check = new StateMachineCheck(static () => new Careless()) { Queries = [new Pop(thenThrows)] };

        Action[] attempts =
        [
            () => group.Read(new Pop(thenThrows)),
            () => slots.Read("key", new Pop(thenThrows)),
            () => check.Run(static _ => new Post("a")),
        ];

        Assert.All(attempts, static attempt => Assert.Contains(
            "the query Pop has changed the state", Assert.ThrowsAny<Exception>(attempt).Message, StringComparison.Ordinal));
        group.WaitForAgreement();
    }

    [Fact]
    public void Replicas_that_differ_have_no_agreement()
    {
        var group = new RaftTestGroup(3, static () => new Careless());
        group.Apply(new Post("random"));

        Assert.Contains("states differ", Assert.Throws<InvalidOperationException>(group.WaitForAgreement).Message);
    }

    private sealed record Pop(bool ThenThrows) : IQuery<bool>;

    private sealed class Careless : StateMachine<Queue<string>>
    {
        public Careless()
        {
            Command<Post>(post => State.Enqueue(post.Text == "random" ? $"{Guid.NewGuid()}" : post.Text));
            Query<Pop, bool>(pop => State.TryDequeue(out _) && pop.ThenThrows ? throw new FormatException() : true);
        }
    }

    private sealed record Greet : ICommand<byte[]>;

    private sealed class Greeter : StateMachine<int>
    {
        public Greeter(Letter greeting, ILogger<Greeter> logger) =>
            Command<Greet, byte[]>(_ => logger is null ? [] : System.Text.Encoding.UTF8.GetBytes(greeting.Text));
    }

    private sealed class WithField : StateMachine<int>
    {
        private int _count;

        public WithField() => Command<Post>(_ => State = ++_count);
    }

    private sealed class WithCollection : StateMachine<int>
    {
        public List<string> Seen { get; } = [];
    }

    private sealed class WithoutInitialState : StateMachine<Letter>;

    private sealed class Declared : StateMachine<List<Rung>>
    {
        public Declared(Action<Declared> declare) => declare(this);

        public void UseState() => State.Clear();

        public void HandleTwice()
        {
            Command<Post>(static _ => { });
            Command<ICommand>(static _ => { });
        }

        public void DropResult() => Command<Forget>(static _ => { });

        public void HandleAsynchronously() => Command<Post>(static async _ => await Task.Yield());
    }
}
