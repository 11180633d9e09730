using System.Text.RegularExpressions;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Tables;
using Raft.Tables.Queries;
using Raft.Tables.Serving;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Queries;

/// <summary>Tests the scheduler in virtual time, with workers that run only when the test lets them.</summary>
public sealed class QuerySchedulerTests
{
    private readonly Queue<QueryBatch> _started = new();
    private readonly Read _read = new(new ReadScript(Scripts.Command<object>(static (_, _) => "done").Number));
    private readonly ScriptedGroup _group;

    public QuerySchedulerTests()
    {
        var layer = new TypedLayer { Queries = new QueryWorkers { Start = _started.Enqueue } };
        _group = new ScriptedGroup(3, static () => new Scripted<int>(), environment => environment with { Layer = layer });
        _group.Advance(seconds: 5);
    }

    [Fact]
    public void Cancellation_that_overtakes_its_read_still_ends_it()
    {
        _group.Group.Ask(_group.Leader, new CancelRead(7), static _ => { });
        Assert.IsType<ReadTimedOut>(_group.Ask(_read with { Id = 6, Timeout = TimeSpan.FromSeconds(1) }));

        Assert.IsType<Unavailable>(_group.Ask(_read with { Id = 7 }));
    }

    [Fact]
    public void Hanging_queries_are_named_and_move_no_leader()
    {
        var term = _group.Status.Term;

        var responses = _group.AskTogether([.. Enumerable.Repeat(_read with { Timeout = TimeSpan.FromSeconds(30) }, 20)]);

        Assert.All(responses, static response => Assert.IsType<ReadTimedOut>(response));
        Assert.Equal((HandlerFaults.MaxHangingPerType, term), (_started.Count, _group.Status.Term));
        Assert.Single(_group.Log, static entry => Regex.IsMatch($"{entry.Message}", "dropped a query .* ran .*ReadScript"));
    }

    [Fact]
    public void Factory_that_throws_fails_only_its_query_and_is_logged()
    {
        var isBroken = false;
        var group = new ScriptedGroup(1, () => isBroken ? throw new IOException("no licence") : new Scripted<int>());
        group.Advance(seconds: 5);

        isBroken = true;
        Assert.IsType<StateMachineFailed>(group.Ask(_read));
        isBroken = false;

        Assert.IsType<ReadResult>(group.Ask(_read));
        Assert.Single(group.Log, static entry => Regex.IsMatch($"{entry.Message}", "failed to run the query .*no licence"));
    }

    [Theory]
    [InlineData(4, 0)]
    [InlineData(6, 2)]
    public void Newest_long_query_goes_first_once_the_oldest_has_used_half_its_time(int now, int expected)
    {
        var queue = new QueryTypeQueue("Report", maxLong: 1);
        for (var second = 0; second < 3; second++)
        {
            var read = _read with { Timeout = TimeSpan.FromSeconds(10) };
            var request = new ClientQuery(read.Query, ActorRefs.Nobody, TimeSpan.FromSeconds(second), default) { Origin = read };
            queue.Add(new PendingQuery(new(request, default, 0), queue, new()) { IsLong = true });
        }

        Assert.Equal(expected, queue.TakeLong(TimeSpan.FromSeconds(now))!.Request.Since.Seconds);
        Assert.Null(queue.TakeLong(TimeSpan.FromSeconds(now)));
    }
}
