using Akka.Hosting;
using Akka.Persistence.Query;
using Akka.Persistence.Sql.Query;
using Akka.Streams.Dsl;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Raft.Hosting;
using Raft.Persistence;
using Raft.Tests.Infrastructure;
using ShardedBank;

namespace Raft.Tests.Processes;

/// <summary>Moves samples/bank from SQL to Raft and back, with the same customers and the same projection.</summary>
[Trait("Category", LongTest.Category)]
public sealed class BankMigrationTests(ITestOutputHelper output)
{
    private const int Accounts = 30;

    [Fact]
    public async Task Bank_and_its_projection_lose_nothing_on_the_way_from_sql_to_raft_and_back()
    {
        using var directory = new TemporaryDirectory();
        using var giveUp = new CancellationTokenSource(TimeSpan.FromMinutes(4));
        var ports = HostGroup.FreePorts(3);
        var branch = new Branch("1", "127.0.0.1", ports[0], ports[1], ports[2]);
        var storage = $"raft.storage.directory = {HoconText.Quote(directory["data"])}";
        var (oldSql, newSql) = (new SqlFile(directory["old.db"]), new SqlFile(directory["new.db"]));
        using var customers = new Customers([branch], Accounts, giveUp.Token);
        var projected = new List<EventEnvelope>();

        await RunAsync(branch.Build([branch], sql: oldSql), SqlReadJournal.Identifier, async queries =>
        {
            await customers.OpenAsync();
            await PayAsync();
            projected.AddRange(await queries(Offset.NoOffset()));
        });

        ImportReport imported = null!;
        var onRaft = branch.Build([branch], $"{storage}\nraft.auto-init = on", akka => akka
            .AddHocon(oldSql.Plugins, HoconAddMode.Append)
            .WithActors(async (system, _) => imported = await JournalImport.RunAsync(system, [ImportSource.Sql()])));
        await RunAsync(onRaft, RaftReadJournal.Identifier, async queries =>
        {
            await PayAsync();

            // The projection lags when the bank stops.
            projected.AddRange((await queries(imported.LastOffset)).Take(50));
        });

        var offset = ((Sequence)projected[^1].Offset).Value;
        ExportReport exported;
        await using (var server = RaftRuntime.Start(raft =>
            raft.AddHocon(branch.RaftSettings([branch])).AddHocon(storage).AddPersistence()))
        {
            exported = await newSql.ExportAsync(server, new ExportTarget { Offsets = [offset] });
        }

        await RunAsync(branch.Build([branch], sql: newSql), SqlReadJournal.Identifier, async queries =>
        {
            await PayAsync();
            projected.AddRange(await queries(Offset.Sequence(exported.Offsets[offset])));
            Assert.Equal(HistoriesOf(await queries(Offset.NoOffset())), HistoriesOf(projected));
        });
        output.WriteLine($"{imported}\n{exported}\n{customers.Booked} transfers, {projected.Count} events");
        Assert.Equal(customers.Booked, projected.Count(static envelope => envelope.Event is Withdrawn));
        Assert.Equal(customers.Booked + Accounts, projected.Count(static envelope => envelope.Event is Deposited));

        async Task PayAsync()
        {
            using var stop = CancellationTokenSource.CreateLinkedTokenSource(giveUp.Token);
            var target = customers.Booked + 150;
            var paying = customers.PayAsync(stop.Token);
            await Poll.UntilAsync(() => customers.Booked >= target);
            await stop.CancelAsync();
            await paying;
            var (sum, wrong) = await customers.CheckAsync();
            Assert.Empty(wrong);
            Assert.Equal(Accounts * Customers.FirstDeposit, sum);
        }
    }

    private static IEnumerable<(string, long, long, object)> HistoriesOf(IEnumerable<EventEnvelope> events) => events
        .OrderBy(static envelope => envelope.PersistenceId, StringComparer.Ordinal)
        .Select(static envelope => (envelope.PersistenceId, envelope.SequenceNr, envelope.Timestamp, envelope.Event));

    /// <summary>Runs a branch during some work, which gets a query of the accounts' events after an offset.</summary>
    private static async Task RunAsync(
        WebApplication branch, string readJournal, Func<Func<Offset, Task<IEnumerable<EventEnvelope>>>, Task> work)
    {
        await using var app = branch;
        await app.StartAsync();
        var system = app.Services.GetRequiredService<ActorSystem>();
        await work(async after => await system.ReadJournalFor<ICurrentAllEventsQuery>(readJournal).CurrentAllEvents(after)
            .Where(static envelope => envelope.PersistenceId.StartsWith("account-", StringComparison.Ordinal))
            .RunWith(Sink.Seq<EventEnvelope>(), system));
        await app.StopAsync();
    }
}
