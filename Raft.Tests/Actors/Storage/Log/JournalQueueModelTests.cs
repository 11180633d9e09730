using CsCheck;
using Raft.Actors.Storage.Log;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Storage.Log;

/// <summary>
/// A model-based test of a node that appends, truncates and votes while its journal writes one batch at a time. After a crash
/// between any two steps, recovery must return everything that was reported as durable.
/// </summary>
public sealed class JournalQueueModelTests
{
    private static readonly Gen<(Step Step, int Amount)> Steps = Gen.Select(
        Gen.Enum<Step>(),
        Gen.Int[1, 6]);

    private enum Step
    {
        Append,
        Replace,
        Vote,
        WhenDurable,
        Begin,
        Complete,
    }

    [Fact]
    [Trait("Category", TestSeed.Category)]
    [Trait("Category", LongTest.Category)]
    public void Durable_entries_survive_a_crash_at_any_point() =>
        Steps.List[1, 60].TryEach(
            static steps =>
            {
                var node = new Node();
                foreach (var (step, amount) in steps)
                {
                    node.Execute(step, amount);
                    node.CheckDurableIndex();
                }

                node.FinishWriting();
            },
            inputs: 5000);

    private sealed class Node
    {
        private readonly JournalQueue _queue = new(maxEntriesPerEvent: 3, maxBytesPerEvent: 1000);
        private readonly List<LogEntry> _log = [];
        private readonly List<IJournalEvent> _journal = [];
        private ImmutableArray<IJournalEvent> _inFlight = [];
        private long _term = 1;
        private int _changes;
        private int _changesStarted;
        private int _changesWritten;
        private int _waiting;
        private (LogEntry[] Log, long Term) _atBegin = ([], 1);

        public void Execute(Step step, int amount)
        {
            switch (step)
            {
                case Step.Append:
                    AppendEntries(amount);
                    break;
                case Step.Replace when _log.Count > 0:
                    // A leader of a later term replaces a suffix.
                    Vote();
                    var from = Math.Max(1, _log.Count + 1 - amount);
                    _log.RemoveRange(from - 1, _log.Count - from + 1);
                    _queue.Truncated(from);
                    AppendEntries(amount);
                    break;
                case Step.Vote:
                    Vote();
                    break;
                case Step.WhenDurable:
                    var awaited = _changes;
                    _waiting++;
                    _queue.WhenDurable(() =>
                    {
                        _waiting--;
                        Assert.True(
                            _changesWritten >= awaited,
                            $"an action waiting for change {awaited} ran when only {_changesWritten} changes were written");
                    });
                    break;
                case Step.Begin when _queue.TryBeginWrite(default, out var events):
                    Assert.Empty(_inFlight);
                    Assert.NotEmpty(events);
                    _inFlight = events;
                    _changesStarted = _changes;
                    _atBegin = ([.. _log], _term);
                    break;
                case Step.Complete when _queue.IsWriting:
                    _journal.AddRange(_inFlight);
                    _inFlight = [];
                    _changesWritten = _changesStarted;
                    var (replayed, term) = Replay(_journal);
                    Assert.Equal(_atBegin.Log, replayed, ReferenceEqualityComparer.Instance);
                    Assert.Equal(_atBegin.Term, Math.Max(1, term));
                    _queue.Complete();
                    break;
            }
        }

        /// <summary>
        /// Asserts that a crash, before or after the in-flight write reaches the disk, loses nothing up to the durable index.
        /// </summary>
        public void CheckDurableIndex()
        {
            Assert.InRange(_queue.DurableIndex, 0, _log.Count);
            Check(Replay(_journal).Log);
            Check(Replay([.. _journal, .. _inFlight]).Log);

            void Check(List<LogEntry> replayed)
            {
                for (var offset = 0; offset < _queue.DurableIndex; offset++)
                {
                    Assert.Same(_log[offset], replayed[offset]);
                }
            }
        }

        public void FinishWriting()
        {
            while (!_queue.IsEmpty)
            {
                Execute(Step.Begin, 0);
                Execute(Step.Complete, 0);
                CheckDurableIndex();
            }

            Assert.Equal(0, _waiting);
            Assert.Equal(_log.Count, _queue.DurableIndex);
            Assert.Equal(_log, Replay(_journal).Log, ReferenceEqualityComparer.Instance);
        }

        private void AppendEntries(int count)
        {
            for (var i = 0; i < count; i++)
            {
                var entry = Entry(_log.Count + 1, _term);
                _log.Add(entry);
                _queue.Add(entry);
            }

            _changes++;
        }

        private void Vote()
        {
            _term++;
            _queue.Add(new HardStateChanged(_term, Server1));
            _changes++;
        }

        /// <summary>Replays the journal in the same way as RaftNode.OnRecover.</summary>
        private static (List<LogEntry> Log, long Term) Replay(List<IJournalEvent> journal)
        {
            var log = new List<LogEntry>();
            var term = 0L;
            foreach (var written in journal)
            {
                switch (written)
                {
                    case HardStateChanged changed:
                        Assert.True(changed.Term > term);
                        term = changed.Term;
                        break;
                    case EntriesAppended appended:
                        Assert.InRange(appended.FirstIndex, 1, log.Count + 1);
                        Assert.InRange(appended.Entries.Length, 1, 3);
                        log.RemoveRange((int)appended.FirstIndex - 1, log.Count - (int)appended.FirstIndex + 1);
                        log.AddRange(appended.Entries);
                        break;
                }
            }

            return (log, term);
        }
    }
}
