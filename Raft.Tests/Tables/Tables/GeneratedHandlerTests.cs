using System.Globalization;
using Raft.Tables.Rows;
using Raft.Tables.Tables;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Tables.Tables;

/// <summary>Runs random handlers on a table and on a plain model. <c>RAFT_TEST_HANDLERS</c> sets their number.</summary>
public sealed class GeneratedHandlerTests
{
    private const int HandlersPerTable = 5;

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Random_handlers_match_the_model()
    {
        var setting = Environment.GetEnvironmentVariable("RAFT_TEST_HANDLERS");
        var tables = int.Parse(setting ?? "500", CultureInfo.InvariantCulture) / HandlersPerTable;

        var failures = Enumerable.Range(0, tables)
            .Select(static seed => (Seed: seed, Error: Record.Exception(() => RunHandlers(seed))))
            .Where(static run => run.Error is not null)
            .GroupBy(static run => run.Error!.Message.Split(':')[0])
            .Select(runs => $"{runs.Count()} of {tables} tables, first with seed {runs.First().Seed}: {runs.First().Error}")
            .ToList();

        Assert.True(failures.Count == 0, string.Join('\n', failures));
    }

    private static void RunHandlers(int seed)
    {
        var random = new Random(seed);
        var yard = new Yard(hasLoads: true);
        var model = new Dictionary<int, Crate>();
        var pending = new RowTree();
        for (var number = 0; number < HandlersPerTable; number++)
        {
            var transaction = yard.Begin(new Transaction(new RowOverlay(pending, yard.Rows.Store), new SchemaLevel(0, "test")));
            model = new RandomHandler(yard, model, random).Run();
            yard.Schema.Save(transaction);
            Array.ForEach(transaction.GetWrites(), write => pending.Put(write));
            if (random.Next(2) == 0 || number == HandlersPerTable - 1)
            {
                yard.Commit(pending.Scan());
                pending = new RowTree();
                yard.Begin(new Transaction(yard.Rows.Store, transaction.Level));
                new RandomHandler(yard, model, random).CompareAll();
            }
        }
    }
}
