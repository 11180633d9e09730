using Raft.TestKit.Checking;
using Raft.TestKit.Groups;
using Raft.TestKit.World;

namespace Raft.TestKit.Histories;

/// <summary>A result that a client received.</summary>
/// <param name="Index">For a command, its log index. For a query, the last index applied to the state that served it.</param>
/// <param name="Text">The formatted command or query.</param>
/// <param name="Result">The formatted result.</param>
/// <param name="Query">The query, or null for a command.</param>
internal sealed record ObservedResult(long Index, string Text, string Result, object? Query);

/// <summary>Simulated clients that send commands and queries, and record the results.</summary>
internal sealed class RecordedClients
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(3);

    private readonly SimulatedWorld _world;
    private readonly SimulatedGroup _group;
    private readonly AppliedLog _log;
    private readonly SeededRandom _random;
    private readonly Func<object> _next;
    private readonly IReadOnlyList<object> _queries;
    private long _latest;
    private bool _isStopped;

    public RecordedClients(
        SimulatedWorld world, SimulatedGroup group, AppliedLog log, Func<object> next, IReadOnlyList<object> queries)
    {
        _world = world;
        _group = group;
        _log = log;
        _next = next;
        _queries = queries;
        _random = SeededRandom.Stream(world.Seed, "clients");
        for (var client = 0; client < 3; client++)
        {
            ScheduleNextRequest(default);
        }
    }

    /// <summary>All results that the clients have received.</summary>
    public List<ObservedResult> Results { get; } = [];

    /// <summary>Stops sending requests.</summary>
    public void Stop() => _isStopped = true;

    private void ScheduleNextRequest(ServerId leader) =>
        _world.Schedule(_random.Around(TimeSpan.FromMilliseconds(50)), null, () =>
        {
            if (!_isStopped)
            {
                SendRequest(leader);
            }
        });

    private void SendRequest(ServerId leader)
    {
        var server = _group.Servers.Find(server => server.Id == leader) ?? _group.Servers[_random.Next(_group.Servers.Count)];
        var query = _queries.Count > 0 && _random.Chance(0.3) ? _queries[_random.Next(_queries.Count)] : null;
        var payload = query ?? _next();
        var earliest = _latest;
        var isDone = false;
        _group.Ask(server, query is null ? new Apply(payload) : new Read(query), response =>
        {
            RecordResponse(response, payload, query, earliest);
            Continue(response is NotLeader notLeader ? notLeader.LeaderId : response is RaftFailure ? default : server.Id);
        });
        _world.Schedule(RequestTimeout, null, () => Continue(default));

        void Continue(ServerId next)
        {
            if (!isDone)
            {
                isDone = true;
                ScheduleNextRequest(next);
            }
        }
    }

    /// <summary>
    /// Records a result and checks real-time order: a request sent after another one completed must come after it in the log.
    /// If that order holds, the history is linearizable as long as replaying the log reproduces the results.
    /// </summary>
    private void RecordResponse(object response, object payload, object? query, long earliest)
    {
        var observed = response switch
        {
            Applied applied => new ObservedResult(
                applied.Index, _log.Describe(payload), ValueFormatter.Format(applied.Result), null),
            ReadResult read => new ObservedResult(read.Index, _log.Describe(payload), ValueFormatter.Format(read.Result), query),
            _ => null,
        };
        if (observed is null)
        {
            if (response is CommandFailed failed)
            {
                _log.Acknowledge(failed);
            }
            else if (response is RaftFailure { IsPermanent: true } and not StateMachineFailed)
            {
                _log.Report(new CheckFailure(
                    "the group permanently refuses a request", $"At {_log.Describe(payload)}", [((RaftFailure)response).Message],
                    "A real group would refuse it too."));
            }

            return;
        }

        if (observed.Index < earliest || (query is null && observed.Index == earliest))
        {
            _log.Report(new CheckFailure(
                "the history is not linearizable",
                $"At entry {observed.Index} ({observed.Text})",
                [$"entry {earliest} had completed before this request was sent"],
                CheckFailure.LibraryBug));
        }

        _latest = Math.Max(_latest, observed.Index);
        Results.Add(observed);
    }
}
