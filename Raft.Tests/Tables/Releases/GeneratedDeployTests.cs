using Raft.Actors.Protocol.Payloads;
using Raft.Tables.Formats;
using Raft.Tables.Releases;
using Raft.Tables.Rows;
using Raft.Tables.Serving;
using Raft.Tables.Tables;
using Raft.Tables.Transactions;
using Raft.TestKit.Transactions;
using Raft.Tests.Infrastructure;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Releases;

/// <summary>
/// Interleaves writes, pending transactions, single steps of the data check, backfills, elections and deploys at random. An index
/// must refuse its use, or equal what its build's function makes of a plain dictionary; a complete check must have its findings.
/// </summary>
public sealed class GeneratedDeployTests
{
    private const int Keys = 24;
    private const int Values = 60;
    private const int Unindexable = 13;

    private static readonly PayloadCodec Codec = TypedPayloads.CodecOf([typeof(RunScript)]);

    private static readonly Build[] Builds =
    [
        new("none", null),
        new("same", static value => value),
        new("unique", static value => value, IsUnique: true),
        new("shifted", static value => value + 1000),
        new("nearly the same", static value => value % 10 == 0 ? value + 1 : value, IsUnique: true),
        new("sparse", static value => value % 2 == 0 ? null : value % 7),
        new("failing", static value => value == Unindexable ? throw new ArithmeticException() : -value),
    ];

    [Fact]
    public void Indexes_and_findings_match_a_model() => Run(firstSeed: 0, seeds: 30);

    [Fact]
    [Trait("Category", LongTest.Category)]
    [Trait("Category", TestSeed.Category)]
    public void Indexes_and_findings_match_a_model_for_many_seeds() => Run(30 + (TestSeed.Value % 1_000_000 * 250), seeds: 250);

    private static void Run(int firstSeed, int seeds)
    {
        for (var seed = firstSeed; seed < firstSeed + seeds; seed++)
        {
            var failure = Record.Exception(new Cluster(new Random(seed)).Run);
            Assert.True(failure is null, $"seed {seed}: {failure}");
        }
    }

    private sealed record Build(string Name, Func<int, int?>? ValueOf, bool IsUnique = false)
    {
        public bool Fails(int value) => Name == "failing" && value == Unindexable;

        public int CountFindings(IEnumerable<int> values) =>
            IsUnique ? values.GroupBy(ValueOf!).Count(static same => same.Count() > 1) : values.Count(Fails);
    }

    private sealed class Numbers : Scripted<Table<int, int>>
    {
        public Numbers(Build build)
        {
            Build = build;
            ByValue = build.ValueOf is null ? null : Index(static all => all, "by-value", build.ValueOf, build.IsUnique);
        }

        public Build Build { get; }

        public TableIndex<int?, int, int>? ByValue { get; }

        public SchemaLevel Level => new(0, Build.Name);

        public DataCheck Check => GetCheck(Build.Name);

        public void Step() => Check.TryStep(row => RowCheck.Run(Schema, Rows.Store, row, long.MaxValue));

        public void CompareIndexWith(ImmutableSortedDictionary<int, int> model)
        {
            if (ByValue is not null)
            {
                var listed = ByValue.Keys.ToList();
                var expected = model.Keys.Where(key => ValueOf(key) is not null).OrderBy(ValueOf).ToList();
                Assert.Equal(expected, listed);
                Assert.Equal(expected, ByValue.Reverse().Keys.Reverse());
            }

            int? ValueOf(int key) => Build.ValueOf!(model[key]);
        }
    }

    private sealed class Cluster(Random random)
    {
        private readonly Numbers[] _servers = [new(Builds[1]), new(Builds[1]), new(Builds[0])];
        private readonly Queue<(TransactionRecord Record, ImmutableSortedDictionary<int, int> Model, IDisposable Writes)> _log =
            new();

        private ImmutableSortedDictionary<int, int> _applied = ImmutableSortedDictionary<int, int>.Empty;
        private ImmutableSortedDictionary<int, int> _latest = ImmutableSortedDictionary<int, int>.Empty;
        private PendingWrites _pending = new();
        private int _leader;
        private long _counter;

        private Numbers Leader => _servers[_leader];

        public void Run()
        {
            for (var step = 0; step < 400; step++)
            {
                var server = random.Next(_servers.Length);
                Action action = random.Next(100) switch
                {
                    < 25 => Write,
                    < 55 => ApplyNext,
                    < 83 => () => Check(_servers[server], random.Next(12)),
                    < 85 => () => RunOutOfMemory(_servers[server]),
                    < 95 => Backfill,
                    < 98 => () => Elect(server),
                    _ => () => Deploy(server),
                };
                action();
            }

            Elect(_leader);
            for (var step = 0; step < 2 * Keys; step++)
            {
                Check(Leader, 4 * Keys);
                Backfill();
                ApplyNext();
            }

            Assert.False(Leader.GetBackfill(Leader.Level).IsDue);
            Assert.True(Leader.Check.Findings.Count > 0 || (Leader.Check.Bytes == 0 && Leader.Rows.Stamp!.IsVerified));
        }

        private void Write()
        {
            var model = _latest;
            var hasBadRow = model.Values.Concat(_applied.Values).Any(Leader.Build.Fails);
            var script = Scripts.Command<Numbers>((numbers, _) =>
            {
                do
                {
                    var key = random.Next(Keys);
                    model = random.Next(4) == 0 ? model.Remove(key) : model.SetItem(key, random.Next(Values));
                    hasBadRow |= model.Values.Any(numbers.Build.Fails);
                    if (model.TryGetValue(key, out var value))
                    {
                        numbers.Data[key] = value;
                    }
                    else
                    {
                        numbers.Data.Remove(key);
                    }
                }
                while (random.Next(2) == 0);

                if (random.Next(2) == 0)
                {
                    numbers.CompareIndexWith(model);
                }

                return null;
            });
            var outcome = Evaluate(Codec.Encode(script), maxBytes: int.MaxValue);
            Scripts.Forget(script.Number);
            switch (outcome)
            {
                case RefusedEvaluation:
                    Assert.True(!Leader.Check.AreRowsChecked || Leader.Check.IsDeferred);
                    break;
                case FailedEvaluation { Exception: System.Data.ConstraintException }:
                    Assert.True(Leader.Build.CountFindings(model.Values) > 0);
                    break;
                case FailedEvaluation { Exception: { } cause }:
                    Assert.True(cause is NotSupportedException && (hasBadRow || !Leader.Check.IsComplete), $"{cause}");
                    break;
                default:
                    Assert.True(Leader.Build.CountFindings(model.Values) <= Leader.Build.CountFindings(_latest.Values));
                    Append(outcome, model);
                    break;
            }
        }

        private void Backfill()
        {
            if (Leader.GetBackfill(Leader.Level).IsDue)
            {
                var outcome = Evaluate(Codec.Encode(EffectFormat.WriteMaintenance(isBackfill: true)), maxBytes: 1000);
                Append(outcome, _latest);
            }
        }

        private Evaluation Evaluate(EncodedPayload command, int maxBytes)
        {
            var rows = _pending.GetRows(Leader.Rows);
            return new CommandRun(Leader, new(new(1, ++_counter), command, rows, 0, 0, Leader.Level, Codec, maxBytes)).Evaluate();
        }

        private void Append(Evaluation outcome, ImmutableSortedDictionary<int, int> model)
        {
            var succeeded = Assert.IsType<SucceededEvaluation>(outcome);
            _log.Enqueue((succeeded.ToRecord(new(1, _counter), default), model, _pending.Add(succeeded)));
            _latest = model;
        }

        private void ApplyNext()
        {
            if (_log.TryDequeue(out var entry))
            {
                Array.ForEach(_servers, server => server.Apply(entry.Record, revision: 0));
                entry.Writes.Dispose();
                _applied = entry.Model;
            }
        }

        private void Check(Numbers server, int steps)
        {
            for (var step = 0; step < steps && !server.Check.IsComplete; step++)
            {
                server.Step();
            }

            if (server.Check is { IsComplete: true, IsDeferred: false })
            {
                Assert.Equal(server.Build.CountFindings(_applied.Values), server.Check.Findings.Count);
                Assert.Null(TableAudit.FindMismatch(server, "the applied rows"));
            }
        }

        private static void RunOutOfMemory(Numbers server)
        {
            if (server.Check.HasCorrections)
            {
                server.Check.Defer();
            }
        }

        private void Elect(int server)
        {
            _leader = server;
            _log.Clear();
            _pending = new PendingWrites();
            _latest = _applied;
        }

        private void Deploy(int server)
        {
            var next = new Numbers(Builds[random.Next(Builds.Length)]);
            using var snapshot = new RowSnapshot(_servers[server].Rows.Store.TakeView());
            using var restore = next.Rows.BeginLoad();
            foreach (var block in snapshot.Blocks())
            {
                restore.Add(block);
            }

            restore.Complete();
            _servers[server] = next;
            if (server == _leader)
            {
                Elect(server);
            }
        }
    }
}
