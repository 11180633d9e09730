using Raft.TestKit;

namespace Raft.Tests.TestKit;

/// <summary>Tests how a test group runs outbox handlers, and skips idle time.</summary>
public sealed class TestGroupEffectTests
{
    private static readonly TimeSpan Month = TimeSpan.FromDays(30);
    private static readonly TimeSpan Tolerance = TimeSpan.FromMilliseconds(100);

    [Fact]
    public void Handler_may_await_and_call_its_group()
    {
        IRaftGroup? client = null;
        var handlers = new OutboxHandlers().Add<Letter>(async (_, token) =>
        {
            await Task.Yield();
            await client!.ApplyAsync(new Note(), cancellationToken: token);
        });
        var group = new RaftTestGroup(3, static () => new Diary()) { Outbox = handlers };
        client = group.Client();

        group.Apply(new Post("ann"));

        Assert.Equal(1, Assert.Single(group.GetDelivered<Letter>()).Attempt);
        Assert.Single(group.Read(new GetNotes()));
    }

    [Fact]
    public void Failing_message_backs_off_and_is_parked_without_delaying_other_keys()
    {
        var attempts = 0;
        var handlers = new OutboxHandlers().Add<Letter>(
            (letter, _) => letter.Body.To == "ann" ? throw new IOException($"attempt {++attempts}") : Task.CompletedTask,
            new OutboxHandlerOptions { MaxAttempts = 3, MinBackoff = TimeSpan.FromSeconds(20) });
        var group = new RaftTestGroup(3, static () => new Diary()) { Outbox = handlers };
        group.Apply(new Post("ann"));
        group.Apply(new Post("bob"));

        group.Advance(TimeSpan.FromSeconds(5));
        Assert.Equal(1, attempts);

        group.Advance(Month);
        Assert.Equal(3, attempts);
        Assert.Equal("bob", Assert.Single(group.GetDelivered<Letter>()).Body.To);
    }

    [Fact]
    [Trait("Category", "Long")]
    public void Hanging_handler_is_cancelled_and_retried()
    {
        var handlers = new OutboxHandlers().Add<Letter>(
            static (letter, token) => letter.Attempt == 1 ? Task.Delay(Timeout.Infinite, token) : Task.CompletedTask,
            new OutboxHandlerOptions { Timeout = TimeSpan.FromSeconds(2) });
        var group = new RaftTestGroup(3, static () => new Diary()) { Outbox = handlers };

        group.Apply(new Post("ann"));

        Assert.Equal(2, Assert.Single(group.GetDelivered<Letter>()).Attempt);
    }

    [Theory]
    [InlineData(1, false)]
    [InlineData(3, false)]
    [InlineData(3, true)]
    public void Timer_fires_on_time_after_a_skipped_month(int servers, bool isWallClock)
    {
        var group = new RaftTestGroup(servers, static () => new Diary());
        var due = group.Apply(new Remind(isWallClock));
        var end = group.UtcNow + (2 * Month);

        group.Advance(2 * Month);
        group.Apply(new Note());

        var notes = group.Read(new GetNotes());
        Assert.InRange(notes[0], due, due + Tolerance);
        Assert.Equal(end, notes[1], Tolerance);
        Assert.InRange(group.UtcNow, end, end.AddSeconds(1));
    }

    [Fact]
    [Trait("Category", "Long")]
    public void Skipped_steps_add_up_and_survive_the_leader()
    {
        var group = new RaftTestGroup(3, static () => new Diary());
        var due = group.Apply(new Remind(IsWallClock: false));
        while (due - group.UtcNow > TimeSpan.FromHours(1))
        {
            group.Advance(TimeSpan.FromMinutes(30));
        }

        group.Kill(group.Leader);
        group.Advance(TimeSpan.FromHours(2));

        Assert.InRange(Assert.Single(group.Read(new GetNotes())), due, due.AddSeconds(10));
    }

    [Fact]
    public void Recurring_timer_misses_no_run_in_skipped_time()
    {
        var group = new RaftTestGroup(3, static () => new Diary());
        var midnight = group.UtcNow;
        group.Apply(new RemindDaily());

        group.Advance(TimeSpan.FromDays(7));

        var notes = group.Read(new GetNotes());
        Assert.Equal(7, notes.Length);
        Assert.All(notes, (note, day) => Assert.Equal(midnight.AddDays(day).AddHours(3), note, Tolerance));
    }

    public sealed record Letter(string To);

    public sealed record Post(string To) : IRaftCommand;

    public sealed record Note : IRaftCommand;

    public sealed record Remind(bool IsWallClock) : IRaftCommand<DateTimeOffset>;

    public sealed record RemindDaily : IRaftCommand;

    public sealed record GetNotes : IRaftQuery<DateTimeOffset[]>;

    public sealed class Pages
    {
        public Table<long, DateTimeOffset> Notes { get; } = new();
    }

    private sealed class Diary : TypedStateMachine<Pages>
    {
        public Diary()
        {
            Command<Post>(static (post, context) => context.Send(new Letter(post.To), orderingKey: post.To));
            Command<Note>((_, context) => State.Notes[context.TransactionNumber] = context.Timestamp);
            Command<Remind, DateTimeOffset>(Schedule);
            Command<RemindDaily>(
                static (_, context) => context.ScheduleRecurring("daily", "0 3 * * *", "UTC", new Note(), MissedRuns.Skip));
            Query<GetNotes, DateTimeOffset[]>(_ => [.. State.Notes.Values]);
        }

        private static DateTimeOffset Schedule(Remind remind, CommandContext context)
        {
            var due = context.Timestamp + Month;
            if (remind.IsWallClock)
            {
                context.Schedule("once", due, new Note());
            }
            else
            {
                context.Schedule("once", Month, new Note());
            }

            return due;
        }
    }
}
