using Raft.TestKit.Checking;
using Raft.TestKit.Groups;
using Raft.TestKit.World;

namespace Raft.TestKit.Histories;

/// <summary>A result that a client received.</summary>
/// <param name="Index">For a command, its log index. For a query, the last index applied to the state that served it.</param>
/// <param name="Text">The formatted command or query.</param>
/// <param name="Answer">The formatted result.</param>
/// <param name="Query">The query, or null for a command.</param>
internal sealed record ToldAnswer(long Index, string Text, string Answer, object? Query);

/// <summary>Simulated clients that send commands and queries, and record the results.</summary>
internal sealed class RecordedClients
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(3);

    private readonly SimulatedWorld _world;
    private readonly SimulatedGroup _group;
    private readonly AppliedLog _log;
    private readonly SeededRandom _random;
    private readonly Func<object> _next;
    private readonly IReadOnlyList<object> _queries;
    private long _latest;
    private bool _isOver;

    public RecordedClients(
        SimulatedWorld world, SimulatedGroup group, AppliedLog log, Func<object> next, IReadOnlyList<object> queries)
    {
        (_world, _group, _log, _next, _queries) = (world, group, log, next, queries);
        _random = SeededRandom.Stream(world.Seed, "clients");
        for (var client = 0; client < 3; client++)
        {
            Think(default);
        }
    }

    /// <summary>All results that the clients have received.</summary>
    public List<ToldAnswer> Told { get; } = [];

    /// <summary>Stops sending requests.</summary>
    public void End() => _isOver = true;

    private void Think(ServerId leader) => _world.Schedule(_random.Around(TimeSpan.FromMilliseconds(50)), null, () =>
    {
        if (!_isOver)
        {
            Ask(leader);
        }
    });

    private void Ask(ServerId leader)
    {
        var server = _group.Servers.Find(server => server.Id == leader) ?? _group.Servers[_random.Next(_group.Servers.Count)];
        var query = _queries.Count > 0 && _random.Chance(0.3) ? _queries[_random.Next(_queries.Count)] : null;
        var asked = query ?? _next();
        var earliest = _latest;
        var isDone = false;
        _group.Ask(server, query is null ? new Apply(asked) : new Read(query), answer =>
        {
            Hear(answer, asked, query, earliest);
            GoOn(answer is NotLeader other ? other.LeaderId : answer is RaftFailure ? default : server.Id);
        });
        _world.Schedule(Patience, null, () => GoOn(default));

        void GoOn(ServerId next)
        {
            if (!isDone)
            {
                isDone = true;
                Think(next);
            }
        }
    }

    /// <summary>
    /// Records a result and checks real-time order: a request sent after another one completed must come after it in the log.
    /// Given that, the history is linearizable if replaying the log reproduces the results.
    /// </summary>
    private void Hear(object answer, object asked, object? query, long earliest)
    {
        var told = answer switch
        {
            Applied applied => new ToldAnswer(applied.Index, _log.Describe(asked), ValueText.Of(applied.Result), null),
            ReadResult read => new ToldAnswer(read.Index, _log.Describe(asked), ValueText.Of(read.Result), query),
            _ => null,
        };
        if (told is null)
        {
            if (answer is RaftFailure { IsPermanent: true } and not StateMachineFailed)
            {
                _log.Report(new Flaw(
                    "the group permanently refuses a request", $"At {_log.Describe(asked)}", [((RaftFailure)answer).Message],
                    "A real group would refuse it too."));
            }

            return;
        }

        if (told.Index < earliest || (query is null && told.Index == earliest))
        {
            _log.Report(new Flaw(
                "the history is not linearizable",
                $"At entry {told.Index} ({told.Text})",
                [$"entry {earliest} had completed before this request was sent"],
                "This is a bug in RaftAkka, not in your state machine. Please report it."));
        }

        _latest = Math.Max(_latest, told.Index);
        Told.Add(told);
    }
}
