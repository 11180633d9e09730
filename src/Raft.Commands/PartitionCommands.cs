using System.CommandLine;
using System.Text.Json;
using Raft.AspNetCore.Endpoints;
using Spectre.Console;

namespace Raft.Commands;

/// <summary>The <c>partitions</c> command, which shows and changes an application's partitions.</summary>
internal static class PartitionCommands
{
    private const string Precondition = """
        - The servers of the lost replicas must be stopped, and not merely cut off: they could still acknowledge writes.
          They may be started again afterwards.
        """;

    private const string RecoverWarning = $"""
        This makes one survivor the partition's only replica: the first one, unless --from names another.
        - Writes that it lacks are lost, even acknowledged ones. The other replicas are deleted once it serves.
        {Precondition}
        """;

    private const string RecoverAllWarning = $"""
        This recovers every partition that has lost its majority from its newest survivor, and rebuilds the map if necessary.
        - Writes that those survivors lack are lost, even acknowledged ones.
        - Every server that still has replicas must be running, and be listed by 'raftctl status'.
        {Precondition}
        """;

    private const string ResetWarning = $"""
        This gives the partition's slots to a new, empty partition.
        - All data in these slots is lost. If a replica survives, use 'partition recover' instead.
        {Precondition}
        """;

    public static CliCommand Create(ServerOptions options)
    {
        var id = new Argument<int>("id") { Description = "A partition's id, such as 7" };
        var target = new Argument<int>("into") { Description = "The partition that receives the key slots" };
        var server = new Argument<string>("server") { Description = "A server's id, such as n2" };
        var use = new Argument<string>("use") { Description = "What the server may host" };
        var from = CommandHelpers.NonEmpty<string>("--from", "The server whose replica is kept; by default the newest");
        var force = new Option<bool>("--force") { Description = "Finish although partitions or slots are missing" };
        use.AcceptOnlyFromAmong(PartitionEndpoints.Uses);
        var command = new CliCommand("partition", "Show and change an application's partitions (preview)")
        {
            options.WithRequest(new("split", "Move half of a partition's slots to a new partition") { id }, parsed =>
                (HttpMethod.Post, $"partitions/{parsed.GetValue(id)}/split")),
            options.WithRequest(new("merge", "Move all of a partition's slots to another partition") { id, target }, parsed =>
                (HttpMethod.Post, $"partitions/{parsed.GetValue(id)}/merge?into={parsed.GetValue(target)}")),
            options.WithRequest(
                new("cancel", "Cancel a split or merge; slots that have already moved are not moved back"),
                static _ => (HttpMethod.Post, "partitions/cancel")),
            options.WithRequest(
                new("use", "Drain a server of leaders or replicas, or return it to full use") { server, use },
                parsed => (HttpMethod.Put, $"partitions/servers/{parsed.Escaped(server)}?use={parsed.Escaped(use)}")),
            Repair(
                options, new("recover", "Recover a partition that lost its majority from a surviving replica") { id, from }, id,
                RecoverWarning, parsed => parsed.GetValue(from) is { } name ? $"?from={Uri.EscapeDataString(name)}" : null),
            RecoverAll(options),
            Repair(
                options, new("reset", "Replace a lost partition with an empty one") { id }, id, ResetWarning, static _ => null),
            options.WithRequest(
                new("rebuild", "Rebuild a lost partition map from the partitions' replicas") { force },
                parsed => (HttpMethod.Post, parsed.GetValue(force) ? "partitions/rebuild?force=true" : "partitions/rebuild")),
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var servers = options.ServersOf(parsed);
            Action<JsonElement>? show = parsed.GetValue(options.AsJson) ? null : status => Show(parsed, status);
            return await servers.SendAndPrintAsync(
                parsed, HttpMethod.Get, "partitions", show, cancellationToken: cancellationToken);
        });
        return command;
    }

    private static CliCommand RecoverAll(ServerOptions options)
    {
        var yes = CommandHelpers.Yes();
        var command = new CliCommand("recover-all", "Bring all partitions and their map back after a lost quorum") { yes };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            if (parsed.GetValue(yes))
            {
                return await options.RequestAsync(parsed, (HttpMethod.Post, "partitions/recover-all"), null, cancellationToken);
            }

            await parsed.Output().WriteLineAsync(RecoverAllWarning);
            await parsed.Error().WriteLineAsync("nothing was changed; add --yes to proceed");
            return ExitCode.Failure;
        });
        return command;
    }

    /// <summary>Makes a command print what is left of a lost partition, and send its request only with <c>--yes</c>.</summary>
    private static CliCommand Repair(
        ServerOptions options, CliCommand command, Argument<int> id, string warning, Func<ParseResult, string?> query)
    {
        var yes = CommandHelpers.Yes();
        command.Add(yes);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var path = $"partitions/{parsed.GetValue(id)}";
            if (parsed.GetValue(yes))
            {
                return await options.RequestAsync(
                    parsed, (HttpMethod.Post, $"{path}/{command.Name}{query(parsed)}"), null, cancellationToken);
            }

            if (await options.RequestAsync(parsed, (HttpMethod.Get, $"{path}/survivors"), null, cancellationToken)
                == ExitCode.Success)
            {
                await parsed.Output().WriteLineAsync(warning);
                await parsed.Error().WriteLineAsync("nothing was changed; add --yes to proceed");
            }

            return ExitCode.Failure;
        });
        return command;
    }

    private static void Show(ParseResult parsed, JsonElement status)
    {
        var console = StatusCommand.ConsoleOf(parsed);
        console.Write(TableOf(
            status.GetProperty("partitions"),
            ["partition", "slots", "leader", "entries/s", "replicas", "behind", "plans"],
            ["id", "slots", "leader", "entriesPerSecond", "replicas", "behind", "plans"]));
        console.Write(TableOf(
            status.GetProperty("servers"),
            ["server", "state", "zone", "use", "replicas", "leaders"],
            ["id", "state", "zone", "use", "replicas", "leaders"]));
        if (status.TryGetProperty("reshapingError", out var error))
        {
            parsed.Output().WriteLine($"The last split or merge was given up: {error}");
        }

        foreach (var partition in status.GetProperty("partitions").EnumerateArray())
        {
            if (partition.TryGetProperty("problem", out var problem))
            {
                parsed.Output().WriteLine($"Partition {partition.GetProperty("id")}, on {problem}");
            }
        }
    }

    private static Table TableOf(JsonElement rows, string[] titles, string[] properties)
    {
        var table = new Table().Border(TableBorder.Simple).AddColumns(titles);
        foreach (var row in rows.EnumerateArray())
        {
            table.AddRow(Array.ConvertAll(properties, name => row.TryGetProperty(name, out var value) ? TextOf(value) : "?"));
        }

        return table;
    }

    private static string TextOf(JsonElement value) =>
        Markup.Escape(value.ValueKind == JsonValueKind.Array ? string.Join(", ", value.EnumerateArray()) : value.ToString());
}
