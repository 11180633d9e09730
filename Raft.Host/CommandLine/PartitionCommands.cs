using System.CommandLine;
using System.Text.Json;
using Raft.AspNetCore.Endpoints;
using Spectre.Console;

namespace Raft.Host.CommandLine;

/// <summary>The <c>partitions</c> command, which shows and changes an application's partitions.</summary>
internal static class PartitionCommands
{
    public static Command Create(ServerOptions options)
    {
        var id = new Argument<int>("id") { Description = "A partition's id, such as 7" };
        var target = new Argument<int>("into") { Description = "The partition that receives the key slots" };
        var server = new Argument<string>("server") { Description = "A server's id, such as n2" };
        var use = new Argument<string>("use") { Description = "What the server may host" };
        use.AcceptOnlyFromAmong(PartitionEndpoints.Uses);
        var command = new Command("partitions", "Show and change an application's partitions")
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
