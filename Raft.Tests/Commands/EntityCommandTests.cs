using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Raft.Hosting;
using Raft.Persistence;
using Raft.Persistence.Client;
using Raft.Persistence.Inspection;
using Raft.Persistence.Messages;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Commands;

/// <summary>Tests <c>raftctl entity</c> against an application and its backup.</summary>
public sealed class EntityCommandTests
{
    private const StringComparison Ordinal = StringComparison.Ordinal;
    private const string Ann = "/shop/ann?&#1";

    private static readonly long Ticks = new DateTime(2027, 1, 4, 12, 0, 0, DateTimeKind.Utc).Ticks;

    private readonly Dictionary<string, string> _environment = [];

    [Fact]
    public void Line_in_the_archive_log_has_each_events_entity_manifests_and_json()
    {
        var binary = Event(3, "\u0001") with { AdapterManifest = "v2" };

        var line = EntityViews.Describe(new AppendEvents([new("a", "w", 0, [Event(1, "{\n}")]), new("b", "w", 2, [binary])]));

        Assert.Equal("AppendEvents a #1 Booked { }, b #3 Booked v2", line);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Entities_are_listed_and_searched_alike_on_a_server_and_in_a_backup()
    {
        using var directory = new TemporaryDirectory();
        await using var app = await StartAsync(directory);
        await WriteAsync(RaftPersistence.Get(app.Services.GetRequiredService<RaftRuntime>()).Group);
        await RunAsync("backup", "create", directory["backup"]);

        foreach (var source in (string[][])[[], ["--backup", directory["backup"]]])
        {
            var entities = await RunAsync(["entity", "list", .. source]);
            Assert.Equal([$"{Ann}  up to #10000, deleted up to #10", "odd [2J  up to #3", "e0  up to #1"], entities[..3]);
            Assert.Equal(1502, entities.Distinct().Count());
            Assert.Equal(["e1499  up to #1"], await RunAsync(["entity", "list", "--match", "E1499", .. source]));

            var events = await RunAsync(["entity", "events", Ann, "--json", .. source]);
            Assert.Equal(Enumerable.Range(11, 9990), events.Select(static line => (int)JsonNode.Parse(line)!["number"]!));
            Assert.Equal(9990 + 3 + 1500, (await RunAsync(["entity", "events", .. source])).Length);
            Assert.Matches(
                """ #7777  2027-01-04T12:00:00.000Z  offset \d+  tags order  Booked  {"Amount":-1000}$""",
                Assert.Single(await RunAsync(["entity", "events", "--match", ":-1000", .. source])));
            Assert.All(
                await RunAsync(["entity", "events", "odd\u001b[2J", .. source]),
                static line => Assert.EndsWith("bytes of serializer 7)", line, Ordinal));

            var snapshots = await RunAsync(["entity", "snapshots", Ann, .. source]);
            Assert.Equal(11, snapshots.Length);
            Assert.Contains($"{Ann} #0  2027-01-04T12:00:00.000Z  Balance  [0]", snapshots);
            Assert.Contains(
                $"{Ann} #99  2027-01-04T12:00:00.000Z  Balance  (not shown, because it is too large: 3 parts of serializer 7)",
                snapshots);

            var (code, _, error) = await HostCommands.RunAsync(_environment, ["entity", "events", "nobody", .. source]);
            Assert.True(code == 1 && error.Contains("no entity 'nobody'", Ordinal), error);
        }

        var preview = await HostCommands.RunAsync(_environment, ["backup", "restore", directory["backup"]]);
        Assert.Contains("each process stops its entities", preview.Output, Ordinal);
        await app.StopAsync();
    }

    private static EventData Event(long number, string payload) =>
        new(number, Ticks, 7, "Booked", string.Empty, Encoding.UTF8.GetBytes(payload), ["order"]);

    private static async Task WriteAsync(EntityClient group)
    {
        var booked = Enumerable.Range(1, 10_000)
            .Select(static number => Event(number, $$"""{"Amount":{{(number == 7777 ? -1000 : number)}}}"""));
        foreach (var events in booked.Chunk(500))
        {
            await AppendAsync([new(Ann, "w", events[0].Number - 1, [.. events])]);
        }

        await AppendAsync([new("odd\u001b[2J", "w", 0, [Event(1, string.Empty), Event(2, "{} x"), Event(3, "{\"a\":")])]);
        foreach (var ids in Enumerable.Range(0, 1500).Chunk(500))
        {
            await AppendAsync([.. ids.Select(static id => new EntityWrite($"e{id}", "w", 0, [Event(1, "1")]))]);
        }

        await group.ApplyAsync<EntityState>(new DeleteEvents(Ann, 10));
        var snapshots = new SnapshotClient(group);
        foreach (var number in Enumerable.Range(0, 10))
        {
            await snapshots.SaveAsync(Ann, new(number, Ticks, 7, "Balance", 1), Encoding.UTF8.GetBytes($"[{number}]"));
        }

        await snapshots.SaveAsync(Ann, new(99, Ticks, 7, "Balance", 1), Encoding.UTF8.GetBytes(new string('1', 300_000)));

        Task AppendAsync(EntityWrite[] writes) => group.ApplyAsync<EventsAppended>(new AppendEvents([.. writes]));
    }

    private async Task<WebApplication> StartAsync(TemporaryDirectory directory)
    {
        var builder = WebApplication.CreateBuilder(
        [
            "--environment=Development", "--urls=http://127.0.0.1:0", "--Raft:ServerId=n1",
            $"--Raft:Servers=n1@127.0.0.1:{HostGroup.FreePorts(1)[0]}", $"--Raft:Storage:Directory={directory["data"]}",
        ]);
        builder.Logging.ClearProviders();
        builder.Services.AddRaft(static raft => raft.AddPersistence());
        var app = builder.Build();
        app.MapRaft();
        await app.StartAsync();
        _environment["RAFT_URL"] = $"{app.Urls.First()}/raft";
        return app;
    }

    private async Task<string[]> RunAsync(params string[] arguments)
    {
        var (code, output, error) = await HostCommands.RunAsync(_environment, arguments);
        Assert.True(code == 0, $"{string.Join(' ', arguments)}: {error}");
        return output.Split(Environment.NewLine, StringSplitOptions.RemoveEmptyEntries);
    }
}
