using System.Runtime.InteropServices;
using Raft.Actors.StateMachine.Replica.Workers;
using Raft.Tables;
using Raft.Tables.Outbox;
using Raft.Tables.Rows;
using Raft.Tables.Serving;
using Raft.Tests.Tables.Tables;

namespace Raft.Tests.Tables.Transactions;

public sealed class TransactionTests
{
    private static readonly RunScript Increment = Scripts.Command<Depot>(static (depot, _) => $"{++depot.Data.Total}");

    private static readonly Dictionary<string, Action<Depot>> Mistakes = new()
    {
        ["Parcels has no row with that key"] = static depot => depot.Parcels[9].Weight++,
        [$"the row {Fingerprint.Of(1)} of Parcels cannot be stored"] =
            static depot => depot.Parcels[1].Unstorable = new(0, DateTimeKind.Local),
        ["raft.transactions.max-bytes"] = static depot => depot.Data.Notes["long"] = new string('x', 1 << 20),
        ["a key has"] = static depot => depot.Data.Notes[new string('x', 10_000)] = "",
        ["only claimed"] = static _ => throw new StateDamagedException("only claimed"),
        ["reading its message threw"] = static _ => throw new FormatException("outer", new UnreadableException()),
        ["xxx…"] = static _ => throw new FormatException(new string('x', 1 << 22)),
    };

    public static TheoryData<string> Reasons => [.. Mistakes.Keys];

    [Theory]
    [MemberData(nameof(Reasons))]
    public void Mistake_discards_all_effects_and_costs_only_its_command(string reason)
    {
        var group = new ScriptedGroup(3, static () => new Depot());

        var response = group.Try((Depot depot, CommandContext context) =>
        {
            depot.Data.Total = 100;
            depot.Parcels.Add(1, new Parcel());
            context.Schedule("timer", TimeSpan.FromHours(1), Increment);
            context.Send(new Letter("message"));
            Mistakes[reason](depot);
        });

        Assert.Contains(reason, Assert.IsType<CommandFailed>(response).Reason);
        Assert.All([RowKind.Table, RowKind.Index, RowKind.Timer, RowKind.Outbox], kind => Assert.Empty(group.RowsOf(kind)));
        Assert.Equal("1", ResultOf(group.Ask(new Apply(Increment))));
        Assert.Single(group.Log, static entry => entry.Cause is not null && $"{entry.Message}".Contains("failed to run"));
    }

    [Fact]
    public void Exception_without_a_readable_message_fails_only_its_request()
    {
        var group = new ScriptedGroup(1, static () => new Depot());

        Assert.IsType<CommandFailed>(group.Try(static (Depot _) => throw new UnreadableException()));
        Assert.IsType<StateMachineFailed>(group.TryRead(static (Depot _) => throw new UnreadableException()));
    }

    [Fact]
    public void Command_cannot_hold_a_large_table_in_memory_but_a_query_can_scan_it()
    {
        var group = new ScriptedGroup(1, static () => new Depot());
        for (var row = 0; row < 18; row++)
        {
            group.Do(static (Depot depot) => depot.Data.Notes[$"{depot.Data.Notes.Count}"] = new string('x', 1_000_000));
        }

        Assert.Contains("has read more than", group.Fail(static (Depot depot) => _ = depot.Data.Notes.Values.Count()).Reason);
        Assert.Equal(18, group.Get(static (Depot depot) => depot.Data.Notes.Values.Count()));
    }

    [Fact]
    public void Handler_runs_once_and_no_restart_runs_it_again()
    {
        var group = new ScriptedGroup(3, static () => new Depot());
        var issued = new List<string>();
        group.Do((Depot depot) => issued.Add(depot.Data.Notes["id"] = $"{Guid.NewGuid()}"));

        group.Deploy(static () => new Depot());

        Assert.Equal(group.Get(static (Depot depot) => depot.Data.Notes["id"]), Assert.Single(issued));
    }

    [Fact]
    public void Pipelined_commands_see_each_other_and_a_duplicate_among_them_voids_none()
    {
        var group = new ScriptedGroup(3, static () => new Depot());
        var session = Assert.IsType<SessionRegistered>(group.Ask(new RegisterSession())).SessionId;
        var commands =
            Enumerable.Range(0, 40).Select(number => new Apply(Increment) { Session = new(session, (number / 2) + 1, 1) });

        var results = group.AskTogether([.. commands]).Select(ResultOf).ToList();

        Assert.All(results.Chunk(2), static pair => Assert.Equal(pair[0], pair[1]));
        Assert.Equal(Enumerable.Range(1, 20).Select(static total => $"{total}").Order(), results.Distinct().Order());
    }

    [Fact]
    public void Retry_of_a_failed_command_fails_alike_although_it_would_now_succeed()
    {
        var group = new ScriptedGroup(1, static () => new Depot());
        var session = Assert.IsType<SessionRegistered>(group.Ask(new RegisterSession())).SessionId;
        var apply =
            new Apply(Scripts.Command<Depot>(static (depot, _) => depot.Data.Notes["a"])) { Session = new(session, 1, 1) };
        var failure = Assert.IsType<CommandFailed>(group.Ask(apply));
        group.Do(static (Depot depot) => depot.Data.Notes["a"] = "exists");
        group.Ask(new TakeSnapshot());
        group.Deploy(static () => new Depot());

        Assert.Equal(failure, group.Ask(apply));

        group.Ask(new EraseResults(group.Status.LastApplied));
        Assert.Equal(failure with { Reason = "" }, group.Ask(apply));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Quota_refuses_growth_even_in_a_burst_but_never_a_removal(bool isConfigured)
    {
        var group = new ScriptedGroup(1, static () => new Depot(), isConfigured
            ? ScriptedGroup.With(static settings => settings with { Transactions = new() { Quota = 35_000 } })
            : static environment => environment with { Layer = new TypedLayer { RowMemory = new RowMemory(35_000) } });
        var add = new Apply(Scripts.Command<Depot>(static (depot, context) =>
            depot.Data.Notes[$"{context.TransactionNumber}"] = new string('x', 10_000)));

        var responses = group.AskTogether([.. Enumerable.Repeat(add, 10)]);
        group.Do(static (Depot depot) => depot.Data.Notes.Remove(depot.Data.Notes.Keys.First()));

        Assert.Equal(7, responses.OfType<QuotaExceeded>().Count());
        Assert.IsType<Applied>(group.Ask(add));
    }

    [Fact]
    public void Backlog_of_messages_is_bounded_by_the_memory_and_refuses_neither_rows_nor_other_types()
    {
        var group = new ScriptedGroup(1, static () => new Depot(), static environment => environment with
        {
            Layer = new TypedLayer { RowMemory = new RowMemory(300_000) },
            Settings = environment.Settings with { Outbox = new() { Paused = true } },
        });
        var send = Scripts.Command<Depot>(static (_, context) =>
        {
            context.Send(new Letter(new string('x', 10_000)));
            return null;
        });

        var responses = Enumerable.Range(0, 40).Select(_ => group.Ask(new Apply(send))).ToList();

        group.Do(static (Depot depot) => depot.Data.Notes["large"] = new string('x', 280_000));
        group.Do(static (Depot _, CommandContext context) => context.Send(new Ring("other")));
        Assert.InRange(responses.OfType<OutboxFull>().Count(), 30, 35);
    }

    [Fact]
    public void Full_outbox_accepts_messages_once_another_group_has_freed_the_memory()
    {
        var memory = new RowMemory(300_000);
        var group = new ScriptedGroup(1, static () => new Depot(), environment => environment with
        {
            Layer = new TypedLayer { RowMemory = memory },
            Settings = environment.Settings with { Outbox = new() { Paused = true } },
        });
        memory.Outbox.Add(memory.Outbox.Limit);
        Assert.IsType<Applied>(Send());
        group.Advance(seconds: 5);
        Assert.IsType<OutboxFull>(Send());

        memory.Outbox.Add(-memory.Outbox.Limit);

        Assert.IsType<Applied>(Send());

        object Send() => group.Try(static (Depot _, CommandContext context) => context.Send(new Letter("text")));
    }

    [Fact]
    public void Small_commands_with_large_writes_stop_at_the_limit_of_the_log()
    {
        var group = new ScriptedGroup(3, static () => new Depot(), ScriptedGroup.With(static settings => settings with
        {
            Snapshots = settings.Snapshots with { MaxLogBytes = 1 << 20, ThresholdBytes = 1 << 18, TrailingBytes = 0 },
        }));
        var write = new Apply(Scripts.Command<Depot>(static (depot, _) =>
        {
            depot.Data.Notes["large"] = $"{++depot.Data.Total}".PadRight(1 << 18);
            return null;
        }));

        var applied = group.AskTogether([.. Enumerable.Repeat(write, 40)]).OfType<Applied>().Count();
        group.Advance(seconds: 10);

        Assert.InRange(applied, 1, 8);
        Assert.Equal($"{applied + 1}", ResultOf(group.Ask(new Apply(Increment))));
    }

    [Fact]
    public void Leader_with_a_damaged_row_decides_nothing_even_if_the_handler_catches_that()
    {
        var group = new ScriptedGroup(3, static () => new Depot());
        group.Do(static (Depot depot) => depot.Data.Notes["a"] = "intact");
        var damaged = group.Leader;
        MemoryMarshal.AsMemory(Assert.Single(group.RowsOf(RowKind.Table)).Value).Span[^2] ^= 1;

        var response = group.Try(static (Depot depot) => Record.Exception(() => depot.Data.Notes["a"] += " and changed"));
        group.Advance(seconds: 20);
        group.MakeLeader(damaged);

        Assert.Contains("damaged", Assert.IsType<Unavailable>(response).Reason);
        Assert.Equal("intact", group.Get(static (Depot depot) => depot.Data.Notes["a"]));
        Assert.Equal(1, group.Status.Integrity.Repairs);
    }

    [Fact]
    public void Damaged_message_is_delivered_by_the_next_leader_instead()
    {
        var attempts = new List<string>();
        var failingOnce = new OutboxTarget("test", (delivery, _) =>
        {
            attempts.Add(Convert.ToHexString(delivery.Payload.Bytes.Span));
            return attempts.Count == 1 ? Task.FromException(new IOException()) : Task.CompletedTask;
        });
        var group = new ScriptedGroup(
            3, static () => new Depot(), environment => environment with { Layer = new TypedLayer { Outbox = failingOnce } });
        group.Do(static (Depot _, CommandContext context) => context.Send(new Letter("intact")));

        MemoryMarshal.AsMemory(Assert.Single(group.RowsOf(RowKind.Outbox)).Value).Span[^3] ^= 1;
        group.Advance(seconds: 20);

        Assert.Equal([attempts[0], attempts[0]], attempts);
    }

    [Fact]
    public void Damaged_row_that_a_snapshot_finds_is_repaired()
    {
        var group = new ScriptedGroup(3, static () => new Depot());
        group.Do(static (Depot depot) => depot.Data.Notes["a"] = "intact");
        var damaged = group.Leader;
        MemoryMarshal.AsMemory(Assert.Single(group.RowsOf(RowKind.Table)).Value).Span[^2] ^= 1;

        Assert.IsType<SnapshotNotTaken>(group.Ask(new TakeSnapshot()));
        group.Advance(seconds: 20);
        group.MakeLeader(damaged);

        Assert.Equal(1, group.Status.Integrity.Repairs);
    }

    [Fact]
    public void Handler_that_hangs_costs_its_command_and_cannot_write_later()
    {
        using var hang = new Hang();
        var group = new ScriptedGroup(3, static () => new Depot(), environment => environment with { RunHandlers = hang.Run });
        var term = group.Status.Term;

        var responses = group.AskTogether(new Apply(Increment), hang.Command, new Apply(Increment));

        Assert.Equal("System.TimeoutException", Assert.IsType<CommandFailed>(responses[1]).ExceptionType);
        Assert.Contains("still occupy a thread", group.Metrics.HandlerProblem);

        group.Do((Depot _) => hang.End());
        group.Advance(seconds: 2);

        Assert.Equal("3", ResultOf(group.Ask(new Apply(Increment))));
        Assert.Equal((term, null), (group.Status.Term, group.Metrics.HandlerProblem));
    }

    [Fact]
    public void Handlers_that_hang_occupy_a_bounded_number_of_threads()
    {
        using var hang = new Hang();
        var group = new ScriptedGroup(1, static () => new Depot(), environment => environment with { RunHandlers = hang.Run });

        group.Do(static (Depot _, CommandContext context) => context.Schedule("sound", TimeSpan.FromSeconds(1), Increment));
        var responses = group.AskTogether([.. Enumerable.Repeat(hang.Command, HandlerFaults.MaxHangingPerType + 2)]);

        Assert.Equal(2, responses.Cast<CommandFailed>().Count(static failure => failure.Reason.Contains("was not run")));

        // The timer's command has the same type, but did not hang itself.
        group.Advance(seconds: 2);
        hang.End();
        group.Advance(seconds: 10);
        Assert.Equal(1, group.Get(static (Depot depot) => depot.Data.Total));
    }

    private static string? ResultOf(object response) => (string?)Assert.IsType<Applied>(response).Result;

    private sealed class UnreadableException : Exception
    {
        public override string Message => throw new FormatException();
    }

    /// <summary>A handler that hangs, and a runner that abandons exactly that one, however slow the machine is.</summary>
    private sealed class Hang : IDisposable
    {
        private readonly TaskCompletionSource _release = new();
        private readonly SemaphoreSlim _stopped = new(0);
        private readonly List<Thread> _abandoned = [];

        public Hang() => Command = new Apply(Scripts.Command<Depot>((depot, _) =>
        {
            depot.Data.Total = 100;
            _stopped.Release();
            _release.Task.Wait();
            return $"{depot.Data.Total = 200}";
        }));

        public Apply Command { get; }

        public bool Run(Action work, HandlerWatch watch, TimeSpan limit)
        {
            var thread = new Thread(() => work()) { IsBackground = true };
            thread.Start();
            while (!thread.Join(1))
            {
                if (_stopped.Wait(0))
                {
                    _abandoned.Add(thread);
                    return !watch.TryAbandon(watch.Running!.Value);
                }
            }

            return true;
        }

        public void End()
        {
            _release.TrySetResult();
            _abandoned.ForEach(static thread => thread.Join());
        }

        public void Dispose()
        {
            End();
            _stopped.Dispose();
        }
    }
}
