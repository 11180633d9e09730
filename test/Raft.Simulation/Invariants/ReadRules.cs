using Raft.Actors.Node;
using Raft.TestKit.Network;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Simulation.Invariants;

/// <summary>
/// Checks the two rules of a linearizable read (dissertation 6.4) from what crosses the network. A read must include every entry
/// that was committed before it arrived. Unless it relies on a leader lease, a majority must also have confirmed a leader after
/// it arrived: by a response to a later heartbeat, or by a later request for a read index. The same holds for such a request.
/// </summary>
/// <remarks>
/// A read that breaks the second rule returns a stale value only if its leader is deposed in just that moment. So the history
/// of a run almost never shows the bug, while this check finds it in a healthy group.
/// </remarks>
internal sealed class ReadRules(SimulatedWorld world, RaftRules rules, List<SimulatedServer> servers, RaftSettings settings)
{
    // The send times of heartbeats, and of the latest one to which each follower has responded. They are kept only while a read
    // is unconfirmed, and never enumerated, so their order does not affect determinism.
    private readonly Dictionary<(Link Link, long Sequence), long> _sentAt = [];
    private readonly Dictionary<Link, long> _acknowledged = [];
    private readonly Dictionary<ServerId, NodeObservation> _leaders = [];
    private readonly Dictionary<(ServerId Follower, long Sequence), (long SentAt, long Committed)> _indexRequests = [];
    private long _lastArrival = -1;

    // The reads that have arrived up to this time are confirmed.
    private long _confirmedUpTo = -1;

    private bool HasUnconfirmedRead => _lastArrival > _confirmedUpTo;

    /// <summary>Records the arrival of a request, and returns the check of its response; null unless it is such a read.</summary>
    public Action<object>? OnRequest(Incarnation incarnation, IRaftRequest request)
    {
        if (request is not (VerifyLeader or Read { Consistency: not (ReadConsistency.Stale or ReadConsistency.Bounded) }))
        {
            return null;
        }

        var arrival = world.Now;
        var committed = rules.Committed;
        var needsHeartbeats = !settings.Reads.Lease || request is not Read { Consistency: ReadConsistency.Lease };
        if (needsHeartbeats)
        {
            _lastArrival = arrival;
        }

        return response =>
        {
            if (((response as ReadResult)?.Index ?? (response as LeaderVerified)?.CommitIndex) is not { } index)
            {
                return;
            }

            if (index < committed)
            {
                rules.Report($"stale read: {Describe()} was served at index {index}, but entry {committed} was committed before");
            }

            if (needsHeartbeats && !IsConfirmed(arrival))
            {
                rules.Report($"unconfirmed read: {Describe()} was served before a majority had confirmed the leader");
            }
        };

        string Describe() => FormattableString.Invariant(
            $"a {MessageText.Of(request)} that arrived at {incarnation} at {new TimeSpan(arrival).TotalSeconds:F6} s");
    }

    public void OnSent(IPeerMessage message)
    {
        if (HasUnconfirmedRead && message is Heartbeat { Header: var header } heartbeat)
        {
            _sentAt[(new Link(header.From, header.To, header.Term), heartbeat.Sequence)] = world.Now;
        }
        else if (message is RequestReadIndex { Header: var from } request)
        {
            _lastArrival = world.Now;
            _sentAt[(new Link(from.To, from.From, from.Term), request.Sequence)] = world.Now;
            _indexRequests[(from.From, request.Sequence)] = (world.Now, rules.Committed);
        }
        else if (message is ReadIndexResponse response)
        {
            Check(response);
        }
    }

    public void OnDelivered(SimulatedServer receiver, IPeerMessage message)
    {
        var header = message.Header;
        var sequence = (message as HeartbeatResponse)?.Sequence ?? (message as RequestReadIndex)?.Sequence;
        if (!HasUnconfirmedRead || sequence is null)
        {
            return;
        }

        // A voter that has lost its disk may have forgotten its vote for a later leader.
        var link = new Link(receiver.Id, header.From, header.Term);
        var hasLostDisk = receiver.Observe()?.Configuration is { } configuration
            && configuration.IsVoter(header.From) && !configuration.MatchesJournal(header.From, header.Journal);
        if (!hasLostDisk && _sentAt.TryGetValue((link, sequence.Value), out var sentAt))
        {
            _acknowledged[link] = Math.Max(sentAt, _acknowledged.GetValueOrDefault(link));
        }
    }

    /// <summary>Counts the responses after a node's step. It may have served reads before or after its voters changed.</summary>
    public void OnStepped(ServerId server, in NodeObservation node)
    {
        if (_leaders.Remove(server, out var before))
        {
            CountResponses(server, before);
        }

        if (node.Role == RaftRole.Leader)
        {
            _leaders[server] = node;
            CountResponses(server, node);
        }
    }

    private void Check(ReadIndexResponse response)
    {
        var (leader, follower) = (response.Header.From, response.Header.To);
        if (!_indexRequests.Remove((follower, response.Sequence), out var request))
        {
            return;
        }

        if (response.Index < request.Committed)
        {
            rules.Report(
                $"stale read index: {leader} gave {follower} {response.Index}, after {request.Committed} was committed");
        }

        if (!IsConfirmed(request.SentAt))
        {
            rules.Report($"unconfirmed read index: {leader} responded to {follower} before a majority had confirmed it");
        }
    }

    private bool IsConfirmed(long arrival)
    {
        // A leader may respond within the step that confirms the read.
        if (arrival > _confirmedUpTo && servers.Find(server => server.Incarnation == world.Running) is { } responder
            && responder.Observe() is { } node)
        {
            OnStepped(responder.Id, node);
        }

        return arrival <= _confirmedUpTo;
    }

    private void CountResponses(ServerId leader, in NodeObservation node)
    {
        var voters = node.Configuration.Voters;
        if (!HasUnconfirmedRead || voters.IsEmpty)
        {
            return;
        }

        Span<long> times = stackalloc long[voters.Length];
        for (var i = 0; i < times.Length; i++)
        {
            var link = new Link(leader, voters[i], node.Term);
            times[i] = voters[i] == leader ? world.Now : _acknowledged.GetValueOrDefault(link, -1);
        }

        // More than half of the times are at least this one.
        times.Sort();
        _confirmedUpTo = Math.Max(_confirmedUpTo, times[(times.Length - 1) / 2]);
        if (!HasUnconfirmedRead)
        {
            _sentAt.Clear();
            _acknowledged.Clear();
        }
    }

    private readonly record struct Link(ServerId Leader, ServerId Follower, long Term);
}
