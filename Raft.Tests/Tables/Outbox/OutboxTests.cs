using Raft.Tables.Formats;
using Raft.Tables.Outbox;
using Raft.TestKit;
using Raft.TestKit.Groups;
using Raft.TestKit.World;
using Raft.Tests.Infrastructure;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Outbox;

[Collection(NonParallelTests.Name)]
public sealed class OutboxTests
{
    [Fact]
    public void Replay_repeats_no_confirmed_message()
    {
        var group = new RaftTestGroup(3, static () => new Planner());
        group.Apply(new Post("a"));
        group.Apply(new Post("b"));
        Assert.Equal(2, group.GetDelivered<Letter>().Count);

        group.Servers.ToList().ForEach(group.Kill);
        group.Servers.ToList().ForEach(group.Start);
        group.Apply(new Post("c"));

        Assert.Equal(["a", "b", "c"], group.GetDelivered<Letter>().Select(static message => message.Body.Text));
    }

    [Fact]
    public void Next_leader_repeats_an_unconfirmed_message_with_the_same_ID()
    {
        var ids = new List<string>();
        var world = new SimulatedWorld(1, new Trace(false), new Planner().MessageTypes) { Logged = static (_, _) => { } };
        var hanging = new OutboxTarget("test", (delivery, _) =>
        {
            ids.Add(delivery.Id);
            return new TaskCompletionSource().Task;
        });
        var group = new SimulatedGroup(world, new GroupPlan { Servers = 3, Outbox = hanging }, static _ => new Planner());
        world.RunUntil(TimeSpan.FromSeconds(10));
        group.Ask(group.Leader!, new Apply(new Post("a")), static _ => { });
        world.RunUntil(TimeSpan.FromSeconds(11));
        var first = Assert.Single(ids);

        group.Kill(group.Leader!);
        world.RunUntil(TimeSpan.FromSeconds(20));

        Assert.Equal([first, first], ids);
    }

    /// <summary>The failing messages have one key each. Handlers that hang have another type than the last message.</summary>
    [Theory]
    [InlineData(40, true)]
    [InlineData(1100, false)]
    public void Failing_keys_do_not_starve_another(int failing, bool hangs)
    {
        var delivered = 0;
        var world = new SimulatedWorld(1, new Trace(false), new Sender().MessageTypes) { Logged = static (_, _) => { } };
        var target = new OutboxTarget("test", (delivery, cancellationToken) =>
        {
            if (delivery.Payload.Bytes.Span.IndexOf("sound"u8) < 0)
            {
                return hangs ? new TaskCompletionSource().Task : Task.FromException(new IOException());
            }

            delivered++;
            return Task.CompletedTask;
        });
        var group = new SimulatedGroup(world, new GroupPlan { Servers = 1, Outbox = target }, static _ => new Sender());
        world.RunUntil(TimeSpan.FromSeconds(10));
        group.Ask(group.Leader!, new Apply(new SendMany(failing, hangs)), static _ => { });
        world.RunUntil(TimeSpan.FromSeconds(11));

        group.Ask(group.Leader!, new Apply(new Post("sound")), static _ => { });
        group.Ask(group.Leader!, new Apply(new Post("sound too")), static _ => { });
        world.RunUntil(TimeSpan.FromSeconds(12));

        Assert.Equal(2, delivered);
    }

    [Fact]
    public void Dropped_messages_are_released_although_all_handlers_hang()
    {
        var world = new SimulatedWorld(1, new Trace(false), new Sender().MessageTypes) { Logged = static (_, _) => { } };
        var hanging = new OutboxTarget("test", static (_, _) => new TaskCompletionSource().Task);
        var group = new SimulatedGroup(world, new GroupPlan { Servers = 1, Outbox = hanging }, static _ => new Sender());
        var dropped = new List<WeakReference>();
        for (var round = 1; round <= 10; round++)
        {
            world.RunUntil(TimeSpan.FromSeconds(10 * round));
            group.Ask(group.Leader!, new Apply(new SendMany(100, HasOtherType: false)), static _ => { });
            world.RunUntil(TimeSpan.FromSeconds((10 * round) + 5));
            DropAll(group, dropped);
        }

        GC.Collect();

        Assert.Equal(1000, dropped.Count);
        Assert.InRange(dropped.Count(static key => key.IsAlive), 0, 500);
        GC.KeepAlive(group);

        static void DropAll(SimulatedGroup group, List<WeakReference> dropped)
        {
            var outbox = ((TypedStateMachine)group.Leader!.StateMachine!).Rows.Outbox;
            dropped.AddRange(outbox.Heads.Select(static message => new WeakReference(message.Key)));
            var removals =
                outbox.Heads.Select(static one => new EffectChange(MessageRows.MessageKey(one.Id), EffectAction.Remove));
            group.Ask(group.Leader, new Apply(EffectChangeFormat.WriteChanges([.. removals])), static _ => { });
        }
    }

    [Fact]
    public void Message_is_stored_as_its_own_type_and_like_a_result()
    {
        var group = new RaftTestGroup(1, static () => new Sender());

        group.Apply(new Forget("any"));

        Assert.Equal(["object", ""], group.GetDelivered<Letter>().Select(static message => message.Body.Text));
    }

    [Fact]
    public void Value_that_cannot_be_stored_fails_its_command()
    {
        var group = new RaftTestGroup(1, static () => new Sender());

        var failure = Assert.Throws<RaftRequestException>(() => group.Apply(new Remind("null"))).Failure;

        Assert.Contains("'Ring.Name' is null", Assert.IsType<CommandFailed>(failure).Reason, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("shop")]
    [InlineData("mail-box")]
    [InlineData("orders-3-of-8")]
    [InlineData("7")]
    public void ID_is_parsed_whatever_the_name_of_its_group(string group)
    {
        var id = new OutboxId(Number: 42, Position: 1, Timestamp: 1_700_000_000_000);

        Assert.Equal($"{group}-1700000000000-42-1", id.Format(group));
        Assert.Equal(id, OutboxId.Parse(id.Format(group)));
    }

    [Theory]
    [InlineData("42-1")]
    [InlineData("1700000000000-42-1")]
    [InlineData("mail-box-42-1")]
    public void Incomplete_ID_is_not_parsed(string text) => Assert.Null(OutboxId.Parse(text));

    private sealed record SendMany(int Count, bool HasOtherType) : IRaftCommand;

    private sealed class Sender : TypedStateMachine<int>
    {
        public Sender()
        {
            Command<Post>(static (post, context) => context.Send(new Letter(post.Text)));
            Command<SendMany>(static (many, context) =>
            {
                for (var key = 0; key < many.Count; key++)
                {
                    context.Send<object>(many.HasOtherType ? new Ring("slow") : new Letter("bad"), $"{key}");
                }
            });
            Command<Forget, bool>(static (_, context) =>
            {
                context.Send<object>(new Letter("object"));
                context.Send(new Letter(null!));
                return true;
            });
            Command<Ring>(static _ => { });
            Command<Remind, DateTimeOffset>(static (remind, context) =>
            {
                context.Schedule(remind.Name, TimeSpan.Zero, new Ring(null!));
                return context.Timestamp;
            });
        }
    }
}
