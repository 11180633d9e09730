using System.Globalization;
using Raft.Actors.Protocol.Primitives;
using Raft.Hosting.Health;
using Raft.TestKit.Servers;
using Raft.Tests.Infrastructure;
using Raft.Tests.Tables.Transactions;
using Release = Raft.Tests.Tables.Releases.ShopReleases.Release;

namespace Raft.Tests.Tables.Releases;

/// <summary>
/// Runs random sequences of deploys, rollbacks, full restarts and restores on three servers, with rows at 30 to 95 % of the
/// quota. Every request that worked before a step must work after it, unless the step was refused while the old release served.
/// </summary>
public sealed class ReleaseSequenceTests(ITestOutputHelper output)
{
    private const int Quota = 40_000;

    [Fact]
    public void Step_takes_away_nothing_that_worked() => Run(firstSeed: 0, sequences: 8);

    [Fact]
    [Trait("Category", LongTest.Category)]
    [Trait("Category", TestSeed.Category)]
    public void Step_takes_away_nothing_that_worked_for_many_seeds()
    {
        var setting = Environment.GetEnvironmentVariable("RAFT_TEST_SEQUENCES");
        var sequences = setting is null ? 40 : int.Parse(setting, CultureInfo.InvariantCulture);
        Run(firstSeed: 8 + (TestSeed.Value % 1_000_000 * sequences), sequences);
    }

    private void Run(int firstSeed, int sequences)
    {
        var steps = new List<string>();
        var failures = new List<string>();
        foreach (var seed in Enumerable.Range(firstSeed, sequences))
        {
            var sequence = new Sequence(new Random(seed));
            if (Record.Exception(sequence.Run) is { } failure)
            {
                failures.Add($"seed {seed}: {failure.Message.ReplaceLineEndings(" ")} | {string.Join("; ", sequence.Steps)}");
            }

            steps.AddRange(sequence.Steps.Select(static step => step.Split(':')[0]));
        }

        output.WriteLine(string.Join(", ", steps.CountBy(static step => step)));
        Assert.True(failures.Count == 0, $"{failures.Count} of {sequences} sequences failed:\n{string.Join('\n', failures)}");
    }

    /// <summary>The values that the users have written, and the tier that each has been seen with.</summary>
    private sealed record Model(int Users, ImmutableDictionary<int, int> Visits, ImmutableDictionary<int, string> Tiers);

    private sealed class Sequence(Random random)
    {
        private readonly ScriptedGroup _group = new(
            3, ShopReleases.First.Create, ScriptedGroup.With(static all => all with { Transactions = new() { Quota = Quota } }));

        private readonly List<Release> _served = [ShopReleases.First];

        // These have served after a full restart, although an index did not fit, and were then rolled back.
        private readonly HashSet<Release> _withdrawn = [];
        private Model _model = new(0, [], []);
        private (byte[] Bytes, Model Model) _backup;

        public List<string> Steps { get; } = [];

        private Release Current => _served[^1];

        private long UsedBytes => _group.Metrics.Quota?.UsedBytes ?? 0;

        private bool HasShortage => _group.Status.ReleaseConflict?.Contains("do not fit into", StringComparison.Ordinal) == true;

        public void Run()
        {
            Resize();
            BackUp();
            for (var step = 0; step < 6; step++)
            {
                Action action = random.Next(12) switch
                {
                    < 5 => () => Roll(ShopReleases.Edit(Current, random)),
                    < 7 => () => Roll(_served[Math.Max(0, _served.Count - 2)]),
                    7 => () => RestartAll(_served[random.Next(_served.Count)]),
                    8 => () => RestartAll(Current with { Indexes = (ShopReleases.Indexes)random.Next(4) }),
                    9 => Restore,
                    10 => BackUp,
                    _ => Resize,
                };
                action();
                RequireRequestsWork();
            }
        }

        private void Resize()
        {
            var percent = random.Next(30, 96);
            Steps.Add($"resize: {percent} %");
            var target = Quota * percent / 100;
            while (Math.Abs(UsedBytes - target) > 1000)
            {
                // No user takes more than 800 bytes.
                var count = (int)Math.Abs(UsedBytes - target) / 800;
                var grows = UsedBytes < target;
                var ids = Enumerable.Range(grows ? _model.Users : _model.Users - count, count).ToList();
                _group.Do<IShop>(shop => ids.ForEach(grows ? shop.Add : shop.Remove));
                var users = _model.Users + (grows ? count : -count);
                _model = new Model(users, _model.Visits.RemoveRange(ids), _model.Tiers.RemoveRange(ids));
                _group.Advance(seconds: 0.01);
            }

            Settle();
        }

        private void BackUp()
        {
            Steps.Add("backup");
            _backup = (_group.BackUp(), _model);
        }

        private void Restore()
        {
            var bytes = _backup.Bytes;
            var id = Assert.IsType<RestoreBegun>(_group.Ask(new BeginRestore(bytes.Length, Crc32C.Of(bytes)))).RestoreId;
            Assert.IsType<RestoreBlockAccepted>(_group.Ask(new RestoreBlock(id, 0, bytes)));
            var isRestored = _group.Ask(new CompleteRestore(id)) is SnapshotRestored;
            Steps.Add(isRestored ? "restore" : "refused restore");
            _model = isRestored ? _backup.Model : _model;
            if (random.Next(2) == 0)
            {
                _group.Deploy(Current.Create);
            }

            Settle();
        }

        private void RestartAll(Release release)
        {
            Steps.Add($"full restart: {release}");
            _group.Deploy(release.Create);
            Settle();

            // A release whose indexes do not fit has not become the one in use, and its operator returns to the last.
            if (_group.Status.ReleaseConflict is null || _served.Contains(release))
            {
                _served.Add(release);
                return;
            }

            RequireRequestsWork();
            _withdrawn.Add(release);
            _group.Deploy(Current.Create);
            Settle();
        }

        private void Roll(Release release)
        {
            var isRollback = _served.Contains(release) || _withdrawn.Contains(release);
            Steps.Add($"{(isRollback ? "rollback" : "deploy")}: {release}");
            var hadShortage = HasShortage;
            var leader = _group.Leader;
            var order = _group.Group.Servers.OrderBy(server => server == leader).ToList();
            foreach (var server in order)
            {
                _group.Deploy(release.Create, server);
                if (WaitForVerdict(server) is { } refusal)
                {
                    Assert.False(isRollback, $"a rollback is not ready: {refusal}");
                    Steps[^1] = $"refused {Steps[^1]}";
                    RequireLogin();
                    _group.Deploy(Current.Create, [.. order[..(order.IndexOf(server) + 1)]]);
                    Settle();
                    return;
                }

                RequireLogin();
            }

            Settle();

            // A release is refused only if it fits worse than the one in use, so it may inherit a shortage.
            var conflict = _group.Status.ReleaseConflict;
            Assert.True(isRollback || conflict is null || (hadShortage && HasShortage), $"a deploy ends in: {conflict}");
            _served.Add(release);
        }

        private void RequireLogin()
        {
            var id = random.Next(_model.Users);
            Assert.Equal(id, Retry(shop => shop.Login(id), isQuery: true));
        }

        private void RequireRequestsWork()
        {
            RequireLogin();
            var visited = random.Next(_model.Users);
            _model = _model with { Visits = _model.Visits.SetItem(visited, _model.Visits.GetValueOrDefault(visited) + 1) };
            Assert.Equal(_model.Visits[visited], Retry(shop => shop.Visit(visited)));
            foreach (var id in (int[])[0, _model.Users - 1, visited])
            {
                if (Retry(shop => shop.TierOf(id), isQuery: true) is { } tier)
                {
                    Assert.Equal(_model.Tiers.GetValueOrDefault(id, tier), tier);
                    _model = _model with { Tiers = _model.Tiers.SetItem(id, tier) };
                }
            }

            // An index that has been stored may have filled the quota, but nothing temporary may.
            if (((TypedStateMachine)_group.Leader.StateMachine!).Rows.QuotaBytes < Quota - 1200)
            {
                _group.Do<IShop>(shop => shop.Add(_model.Users));
                _group.Do<IShop>(shop => shop.Remove(_model.Users));
                _group.Do<IShop>(shop => shop.WriteAside(visited));
            }

            // After a rollback or a restore, the rows may leave no room for an index. Health then says so.
            if (HasShortage)
            {
                Steps.Add("shortage");
            }
            else if (Retry(static shop => shop.HasCityIndex, isQuery: true))
            {
                var inFirstCity = (_model.Users + ShopReleases.Cities - 1) / ShopReleases.Cities;
                Assert.Equal(inFirstCity, Retry(static shop => shop.CountIn(0), isQuery: true));
            }
        }

        /// <summary>Sends a request as a client would, which waits for an election or a backfill for a few seconds.</summary>
        private T Retry<T>(Func<IShop, T> request, bool isQuery = false)
        {
            T result = default!;
            object? response = null;
            for (var attempt = 0; attempt < 10 && response is null or RaftFailure { IsPermanent: false }; attempt++)
            {
                _group.Advance(seconds: attempt / 2.0);
                Action<IShop> handler = shop => result = request(shop);
                response = isQuery ? _group.TryRead(handler) : _group.Try(handler);
            }

            Assert.True(response is not RaftFailure, $"a request fails: {(response as RaftFailure)?.Message}");
            return result;
        }

        private void Settle()
        {
            foreach (var server in _group.Group.Servers)
            {
                var problem = WaitForVerdict(server);
                Assert.True(problem is null, $"a server is not ready: {problem}");
            }

            for (var turn = 0; turn == 0 || (turn < 20 && !_group.Status.DataProgress.IsEmpty); turn++)
            {
                _group.Advance(seconds: 0.5);
            }
        }

        /// <summary>Returns why a server is still not ready after ten seconds; null once it is.</summary>
        private string? WaitForVerdict(SimulatedServer server)
        {
            string? problem = null;
            for (var turn = 0; turn == 0 || (turn < 20 && problem is not null); turn++)
            {
                _group.Advance(seconds: 0.5);
                RaftStatus? status = null;
                _group.Group.Ask(server, new GetStatus(), response => status = (RaftStatus)response);
                _group.RunUntil(() => status is not null);
                problem = HealthRules.FindReadinessProblem(status!);
            }

            return problem;
        }
    }
}
