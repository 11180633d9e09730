using System.CommandLine;
using Raft.AspNetCore.Contracts;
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
            var response = await servers.GetJsonAsync(path, cancellationToken);
            var cluster = response.Read<VerdictView>();
            await parsed.Output().WriteLineAsync(asJson ? response.ToString() : cluster.Verdict);
            if (!asJson)
            {
                ConsoleOf(parsed).Write(DetailsOf(cluster));
            }

            return cluster.State switch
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
                var cluster = await servers.GetAsync<VerdictView>(path, cancellationToken);
                live.UpdateTarget(new Rows(new Text(cluster.Verdict), DetailsOf(cluster)));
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

    private static Rows DetailsOf(VerdictView cluster)
    {
        var groups = cluster.Groups;
        var table = groups is [var only] ? MemberTable(only) : GroupTable(groups);
        var advice = cluster.Advice ?? [];
        var archives = groups.Where(static group => group.Archive is not null)
            .Select(static group => new Text($"log archive of {group.Name}: {group.Archive!.Summary}"));
        var levels = groups.Where(static group => group.Upgrade is not null)
            .GroupBy(static group => group.Upgrade!.Summary, static group => group.Name)
            .Select(static alike => new Text($"{string.Join(", ", alike)}: {alike.Key}"));
        return new Rows([table, .. levels, .. archives, .. advice.Select(static text => new Text($"advice: {text}"))]);
    }

    private static Table GroupTable(IReadOnlyList<GroupView> groups)
    {
        var servers = groups.SelectMany(static group => group.Members, static (_, member) => member.Id).Distinct().Order()
            .ToList();
        var table = new Table().Border(TableBorder.Simple).AddColumns(["group", "may fail", .. servers.Select(Markup.Escape)]);
        foreach (var group in groups)
        {
            var states = servers.Select(id => group.Members.FirstOrDefault(member => member.Id == id)?.State);
            var outage = group.IsAwaitingRestore ? "waits" : "no quorum";
            table.AddRow(Cells([group.Name, group.Tolerance < 0 ? outage : group.Tolerance, .. states]));
        }

        return table;
    }

    private static Table MemberTable(GroupView group)
    {
        var title = group.Leader is { } leader
            ? $"{group.Name}: {leader} is the leader in term {group.Term}, commit index {group.CommitIndex}"
            : $"{group.Name}: no leader is known";
        var table = new Table().Border(TableBorder.Simple).Title(Markup.Escape(title));
        table.AddColumns("server", "state", "last term", "last index", "applied", "address");
        foreach (var member in group.Members)
        {
            var address = member.Address.Split('@')[^1];
            table.AddRow(Cells(member.Id, member.State, member.LastLogTerm, member.LastLogIndex, member.LastApplied, address));
        }

        return table;
    }

    private static IEnumerable<IRenderable> Cells(params object?[] values) => values.Select(static value => new Text($"{value}"));
}
