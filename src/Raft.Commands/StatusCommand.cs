using System.CommandLine;
using System.Globalization;
using System.Text.Json;
using Spectre.Console;

namespace Raft.Commands;

/// <summary>The <c>status</c> command, which shows all servers of a group in one table.</summary>
internal static class StatusCommand
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    public static CliCommand Create(ServerOptions options)
    {
        var watch = new Option<bool>("--watch", "-w") { Description = "Refresh until Ctrl-C" };
        var command = new CliCommand("status", "Show the group's servers, its leader and the replication progress") { watch };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var servers = options.ServersOf(parsed);
            var console = ConsoleOf(parsed);
            if (parsed.GetValue(options.AsJson))
            {
                return await servers.SendAndPrintAsync(parsed, HttpMethod.Get, "dashboard", cancellationToken: cancellationToken);
            }

            if (parsed.GetValue(watch))
            {
                return await WatchAsync(servers, console, cancellationToken);
            }

            return await servers.SendAndPrintAsync(
                parsed, HttpMethod.Get, "dashboard", Show, cancellationToken: cancellationToken);

            void Show(JsonElement status) => console.Write(TableOf(status));
        });
        return command;
    }

    /// <summary>Returns a console that writes to the command's output.</summary>
    public static IAnsiConsole ConsoleOf(ParseResult parsed) => parsed.Output() is var output
        && output == Console.Out
            ? AnsiConsole.Console
            : AnsiConsole.Create(new AnsiConsoleSettings
            {
                Ansi = AnsiSupport.No,
                Out = new AnsiConsoleOutput(output),
            });

    private static async Task<int> WatchAsync(
        FailoverHttpClient servers, IAnsiConsole console, CancellationToken cancellationToken)
    {
        await console.Live(new Text("…")).StartAsync(async live =>
        {
            while (!cancellationToken.IsCancellationRequested)
            {
                try
                {
                    using var response = await servers.SendAsync(
                        HttpMethod.Get, "dashboard", cancellationToken: cancellationToken);
                    var text = await response.Content.ReadAsStringAsync(cancellationToken);
                    using var status = JsonDocument.Parse(text);
                    live.UpdateTarget(response.IsSuccessStatusCode
                        ? TableOf(status.RootElement)
                        : new Text(OneLine.Of(status.RootElement.GetProperty("error").GetString()!)));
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
        });
        return ExitCode.Success;
    }

    private static Table TableOf(JsonElement status)
    {
        var leader = Text(status, "leader");
        var commit = Number(status, "commitIndex") ?? 0;
        var table = new Table().Border(TableBorder.Simple).Title(Markup.Escape(leader is null
            ? $"{Text(status, "group")}: no leader is known in term {Number(status, "term")}"
            : $"{Text(status, "group")}: {leader} is the leader in term {Number(status, "term")}, commit index {commit}"));
        table.AddColumns("server", "role", "match index", "behind", "last contact", "address");
        foreach (var member in status.TryGetProperty("members", out var members) ? members.EnumerateArray() : [])
        {
            var match = Number(member, "matchIndex");
            var contact = Number(member, "lastContactMs");
            var role = Text(member, "role");
            table.AddRow(new[]
            {
                Text(member, "id"),
                DescribeRole(role, member.GetProperty("votes").GetBoolean()),
                FormatNumber(match),
                match is { } index ? FormatNumber(Math.Max(0, commit - index)) : "?",
                role == "leader" ? "" : contact is { } time ? $"{FormatNumber(time)} ms" : "none",
                Text(member, "address")?.Split('@')[^1],
            }.Select(static cell => Markup.Escape(cell ?? string.Empty)).ToArray());
        }

        return status.TryGetProperty("integrity", out var integrity) && Text(integrity, "problem") is { } problem
            ? table.Caption(Markup.Escape(problem))
            : table;
    }

    private static string? DescribeRole(string? role, bool votes) => role switch
    {
        "silent" => "not responding",
        "follower" when !votes => "nonvoter",
        _ => role,
    };

    private static string FormatNumber(long? number) => number?.ToString(CultureInfo.InvariantCulture) ?? "?";

    private static string? Text(JsonElement json, string name) =>
        json.TryGetProperty(name, out var value) ? value.GetString() : null;

    private static long? Number(JsonElement json, string name) =>
        json.TryGetProperty(name, out var value) ? value.GetInt64() : null;
}
