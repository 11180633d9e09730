using System.CommandLine;
using System.Text.Json.Nodes;
using Raft.Hosting.Health;
using Spectre.Console;
using Spectre.Console.Rendering;

namespace Raft.Commands;

/// <summary>The <c>status</c> command: the verdict on the cluster, and a table of its servers and groups.</summary>
internal static class StatusCommand
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    public static CliCommand Create(ServerOptions options)
    {
        var watch = new Option<bool>("--watch", "-w") { Description = "Refresh until Ctrl-C" };
        var command = new CliCommand(
            "status", "Show how many servers may fail. Exits with 3 if degraded, 4 without a quorum, 5 after a warning")
        {
            watch,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var urls = options.UrlsOf(parsed);
            using var servers = options.ServersOf(parsed, Timeout);
            var path = FailoverHttpClient.GroupOf(urls[0]) is { } group ? $"/cluster?group={group}" : "/cluster";
            var asJson = parsed.GetValue(options.AsJson);
            if (parsed.GetValue(watch) && !asJson)
            {
                await ConsoleOf(parsed).Live(new Text("…")).StartAsync(live =>
                    WatchAsync(servers, path, live, cancellationToken));
                return ExitCode.Success;
            }

            // The verdict bypasses the console, which would wrap it.
            var cluster = await servers.GetJsonAsync(path, cancellationToken);
            await parsed.Output().WriteLineAsync(asJson ? cluster.ToString() : $"{cluster["verdict"]}");
            if (!asJson)
            {
                ConsoleOf(parsed).Write(DetailsOf(cluster));
            }

            return (string?)cluster["state"] switch
            {
                ClusterHealth.Healthy => ExitCode.Success,
                ClusterHealth.Warning => ExitCode.Warning,
                ClusterHealth.Degraded => ExitCode.Degraded,
                _ => ExitCode.Unavailable,
            };
        });
        return command;
    }

    /// <summary>Returns a console that writes to the command's output.</summary>
    private static IAnsiConsole ConsoleOf(ParseResult parsed)
    {
        if (parsed.Output() == Console.Out && !Console.IsOutputRedirected)
        {
            return AnsiConsole.Console;
        }

        // A file or pipe has no width, so nothing is wrapped.
        var console = AnsiConsole.Create(new() { Ansi = AnsiSupport.No, Out = new AnsiConsoleOutput(parsed.Output()) });
        console.Profile.Width = 1000;
        return console;
    }

    private static async Task WatchAsync(
        FailoverHttpClient servers, string path, LiveDisplayContext live, CancellationToken cancellationToken)
    {
        while (!cancellationToken.IsCancellationRequested)
        {
            try
            {
                var cluster = await servers.GetJsonAsync(path, cancellationToken);
                live.UpdateTarget(new Rows(new Text($"{cluster["verdict"]}"), DetailsOf(cluster)));
            }
            catch (HttpRequestException exception)
            {
                live.UpdateTarget(new Text(OneLine.Of(exception.Message)));
            }
            catch (OperationCanceledException)
            {
                break;
            }

            await Task.WhenAny(Task.Delay(Interval, cancellationToken));
        }
    }

    private static Rows DetailsOf(JsonObject cluster)
    {
        var groups = cluster["groups"]!.AsArray().OfType<JsonNode>().ToList();
        var table = groups is [var only] ? MemberTable(only) : GroupTable(groups);
        var advice = cluster["advice"]?.AsArray() ?? [];
        var archives = groups.Where(static group => group["archive"] is not null)
            .Select(static group => new Text($"log archive of {group["name"]}: {group["archive"]!["summary"]}"));
        var levels = groups.Where(static group => group["upgrade"] is not null)
            .GroupBy(static group => $"{group["upgrade"]!["summary"]}", static group => group["name"])
            .Select(static alike => new Text($"{string.Join(", ", alike)}: {alike.Key}"));
        return new Rows([table, .. levels, .. archives, .. advice.Select(static text => new Text($"advice: {text}"))]);
    }

    private static Table GroupTable(List<JsonNode> groups)
    {
        var servers = groups.SelectMany(MembersOf).Select(static member => $"{member["id"]}").Distinct().Order().ToList();
        var table = new Table().Border(TableBorder.Simple).AddColumns(["group", "may fail", .. servers.Select(Markup.Escape)]);
        foreach (var group in groups)
        {
            var states = servers.Select(id => MembersOf(group).FirstOrDefault(member => $"{member["id"]}" == id)?["state"]);
            var outage = (bool?)group["isAwaitingRestore"] == true ? "waits" : "no quorum";
            table.AddRow(Cells([group["name"], (int)group["tolerance"]! < 0 ? outage : group["tolerance"], .. states]));
        }

        return table;
    }

    private static Table MemberTable(JsonNode group)
    {
        var title = group["leader"] is { } leader
            ? $"{group["name"]}: {leader} is the leader in term {group["term"]}, commit index {group["commitIndex"]}"
            : $"{group["name"]}: no leader is known";
        var table = new Table().Border(TableBorder.Simple).Title(Markup.Escape(title));
        table.AddColumns("server", "state", "last term", "last index", "applied", "address");
        foreach (var member in MembersOf(group))
        {
            var address = $"{member["address"]}".Split('@')[^1];
            table.AddRow(
                Cells(member["id"], member["state"], member["lastLogTerm"], member["lastLogIndex"], member["lastApplied"],
                    address));
        }

        return table;
    }

    private static IEnumerable<JsonNode> MembersOf(JsonNode group) => group["members"]!.AsArray().OfType<JsonNode>();

    private static IEnumerable<IRenderable> Cells(params JsonNode?[] values) =>
        values.Select(static value => new Text($"{value}"));
}
