using System.CommandLine;
using System.Text.Json.Nodes;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Keys;
using Raft.Collections.StateMachine;
using Raft.Tables.Formats;

namespace Raft.Commands;

/// <summary><c>kv watch</c>, which prints the server-sent events of <c>/watch</c>.</summary>
internal static class KeyWatchCommand
{
    private const string Id = "id: ";
    private const string Event = "event: ";
    private const string Data = "data: ";

    // A server sends an event every ten seconds, even if no key changes.
    private static readonly TimeSpan WatchTimeout = TimeSpan.FromSeconds(20);

    public static CliCommand Create(KeyOptions options)
    {
        var watch = new CliCommand("watch", "Print changes as they happen, until Ctrl-C; --json: values in base64")
        {
            options.Prefix,
        };
        watch.SetAction((parsed, cancellationToken) => WatchAsync(options, parsed, cancellationToken));
        return watch;
    }

    /// <summary>Prints each change as it arrives. If the server falls silent, the watch resumes at one that responds.</summary>
    private static async Task<int> WatchAsync(KeyOptions options, ParseResult parsed, CancellationToken cancellationToken)
    {
        var path = $"{options.PathOf(parsed, "watch")}&prefix={PercentEncoding.Encode(options.PrefixOf(parsed))}";
        using var servers = options.Servers.ServersOf(parsed);
        while (!cancellationToken.IsCancellationRequested)
        {
            using var response = await servers.SendAsync(HttpMethod.Get, path, cancellationToken: cancellationToken);
            if (!response.IsSuccessStatusCode)
            {
                await parsed.Error().WriteAsync(await response.Content.ReadAsStringAsync(cancellationToken));
                return ExitCode.Failure;
            }

            using var events = new StreamReader(await response.Content.ReadAsStreamAsync(cancellationToken));
            try
            {
                await parsed.Error().WriteLineAsync(await PrintEventsAsync(events));
                return ExitCode.Failure;
            }
            catch (OperationCanceledException)
            {
                // The server is silent, or Ctrl-C has ended the watch in the normal way.
            }
        }

        return ExitCode.Success;

        // Returns the reason why the stream has ended.
        async Task<string> PrintEventsAsync(StreamReader events)
        {
            var kind = string.Empty;
            string? id = null;
            while (await ReadLineAsync(events, cancellationToken) is { } line)
            {
                if (line.StartsWith(Id, StringComparison.Ordinal))
                {
                    id = line[Id.Length..];
                }
                else if (line.StartsWith(Event, StringComparison.Ordinal))
                {
                    kind = line[Event.Length..];
                }
                else if (line.StartsWith(Data, StringComparison.Ordinal))
                {
                    var data = JsonNode.Parse(line[Data.Length..])!.AsObject();
                    if (kind is "put" or "delete")
                    {
                        await PrintAsync(parsed.Output(), data, parsed.GetValue(options.Servers.AsJson));
                        await parsed.Output().FlushAsync(cancellationToken);
                    }
                    else if (kind != "progress")
                    {
                        return data.Read<WatchEvent>().Reason ?? kind;
                    }

                    servers.SetHeader("Last-Event-ID", id);
                }
            }

            return "the server closed the watch; further changes are missed until you watch again";
        }
    }

    private static async Task<string?> ReadLineAsync(StreamReader events, CancellationToken cancellationToken)
    {
        using var silence = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        silence.CancelAfter(WatchTimeout);
        return await events.ReadLineAsync(silence.Token);
    }

    private static Task PrintAsync(TextWriter output, JsonObject data, bool asJson)
    {
        var change = data.Read<WatchEvent>();
        var key = KeyOptions.Decode(change.Key!);
        if (asJson)
        {
            data["key"] = KeySpelling.Format(key);
            return output.WriteJsonLineAsync(data.ToJsonString(DataFormat.Options));
        }

        var effect = change.Value is { } value ? $"= {KeyOptions.FormatValue(value)}" : change.Expired ? "expired" : "deleted";
        return output.WriteLineAsync($"{KeyOptions.Format(key, output)} {effect}");
    }
}
