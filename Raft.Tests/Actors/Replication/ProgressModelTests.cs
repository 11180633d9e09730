using CsCheck;
using Raft.Actors.Replication;
using Raft.Actors.Storage.Log;
using Raft.Tests.Actors.Storage.Log;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Replication;

/// <summary>
/// Runs a leader's <see cref="Progress"/> against a real follower log over a network that drops, duplicates and reorders
/// messages. The match index must never exceed what the follower has durably stored, and the logs must converge.
/// </summary>
public sealed class ProgressModelTests
{
    private enum Step
    {
        Send,
        Deliver,
        DeliverAgain,
        Respond,
        RespondAgain,
        LoseMessage,
        LoseResponse,
        TimeOut,
        AppendToLeader,
        FollowerWrites,
    }

    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Match_index_never_exceeds_the_followers_log_and_the_logs_converge() =>
        Gen.Select(LogPairs.Histories, Gen.Select(Gen.Enum<Step>(), Gen.Int[0, 99], Gen.Int[1, 4]).List[0, 150]).TryEach(
            static (history, steps) =>
            {
                var (leader, follower) = LogPairs.Build(history);
                var model = new ReplicationModel(leader, follower, term: history.Count + 1);
                foreach (var (step, pick, count) in steps)
                {
                    model.Execute(step, pick, count);
                }

                model.Converge();
            },
            inputs: 2000);

    private sealed record Message(long Sequence, long Previous, long PreviousTerm, ImmutableArray<LogEntry> Entries);

    private sealed record Response(long Sequence, LogMatch Match);

    private sealed class ReplicationModel
    {
        private readonly RaftLog _leader;
        private readonly RaftLog _follower;
        private readonly long _term;
        private readonly Progress _progress;
        private readonly List<Message> _messages = [];
        private readonly List<Response> _responses = [];
        private readonly List<Response> _awaitingFlush = [];

        public ReplicationModel(RaftLog leader, RaftLog follower, long term)
        {
            (_leader, _follower, _term) = (leader, follower, term);
            leader.Append(Entry(leader.LastIndex + 1, term));
            _progress = new Progress(leader.LastIndex, maxInFlight: 3);
        }

        public void Execute(Step step, int pick, int count)
        {
            switch (step)
            {
                case Step.Send when _progress.CanSend:
                    Send(count);
                    break;
                case Step.Deliver or Step.DeliverAgain when _messages.Count > 0:
                    OnMessage(_messages[pick % _messages.Count]);
                    Remove(_messages, pick, step == Step.Deliver);
                    break;
                case Step.Respond or Step.RespondAgain when _responses.Count > 0:
                    OnResponse(_responses[pick % _responses.Count]);
                    Remove(_responses, pick, step == Step.Respond);
                    break;
                case Step.LoseMessage:
                    Remove(_messages, pick, remove: true);
                    break;
                case Step.LoseResponse:
                    Remove(_responses, pick, remove: true);
                    break;
                case Step.TimeOut:
                    _progress.OnTimeout();
                    break;
                case Step.AppendToLeader:
                    _leader.Append(Entries(_leader.LastIndex + 1, Times(count, _term)));
                    break;
                case Step.FollowerWrites:
                    _responses.AddRange(_awaitingFlush);
                    _awaitingFlush.Clear();
                    break;
            }

            AssertInvariants();
        }

        /// <summary>Heals the network, and asserts that the logs converge within a bounded number of round trips.</summary>
        public void Converge()
        {
            var rounds = 0;
            while (_progress.MatchIndex < _leader.LastIndex)
            {
                Assert.InRange(++rounds, 1, 100);
                if (!_progress.CanSend)
                {
                    _progress.OnTimeout();
                }

                Send(1000);
                OnMessage(_messages[^1]);
                Execute(Step.FollowerWrites, 0, 0);
                OnResponse(_responses[^1]);
                AssertInvariants();
            }

            Assert.Equal(
                AllOf(_leader.View), AllOf(_follower.View).Take((int)_leader.LastIndex), ReferenceEqualityComparer.Instance);
        }

        private void Send(int count)
        {
            var previous = _progress.NextIndex - 1;
            var entries = _leader.View.Slice(_progress.NextIndex, count, long.MaxValue);
            var sequence = _progress.RecordSent(previous + entries.Length, default);
            _messages.Add(new Message(sequence, previous, _leader.TermAt(previous)!.Value, entries));
        }

        private void OnMessage(Message message)
        {
            var match = LogMatching.Check(_follower.View, message.Previous, message.PreviousTerm, message.Entries);
            if (match.IsMatch && match.KnownEntries < message.Entries.Length)
            {
                var first = message.Entries[match.KnownEntries].Index;
                if (first <= _follower.LastIndex)
                {
                    _follower.TruncateFrom(first);
                }

                _follower.Append(message.Entries[match.KnownEntries..]);
            }

            (match.IsMatch ? _awaitingFlush : _responses).Add(new Response(message.Sequence, match));
        }

        private void OnResponse(Response response)
        {
            if (response.Match.IsMatch)
            {
                _progress.OnSuccess(response.Sequence, response.Match.MatchIndex);
            }
            else
            {
                var rejection = _progress.OnRejected(
                    response.Sequence, _leader.View, response.Match.ConflictTerm, response.Match.ConflictIndex);
                Assert.NotEqual(Rejection.EntriesLost, rejection);
            }
        }

        private void AssertInvariants()
        {
            Assert.InRange(_progress.NextIndex, _progress.MatchIndex + 1, _leader.LastIndex + 1);
            Assert.InRange(_progress.MatchIndex, 0, _follower.LastIndex);
            for (var index = 1L; index <= _progress.MatchIndex; index++)
            {
                Assert.Same(_leader[index], _follower[index]);
            }
        }

        private static void Remove<T>(List<T> list, int pick, bool remove)
        {
            if (remove && list.Count > 0)
            {
                list.RemoveAt(pick % list.Count);
            }
        }
    }
}
