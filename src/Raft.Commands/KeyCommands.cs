using System.CommandLine;
using System.Net;
using System.Text;
using System.Text.Json;

namespace Raft.Commands;

/// <summary>
/// The data commands: <c>get</c>, <c>put</c>, <c>renew</c>, <c>delete</c>, <c>list</c>, <c>watch</c> and <c>quota</c>.
/// </summary>
internal static class KeyCommands
{
    private const string Id = "id: ";
    private const string Event = "event: ";
    private const string Data = "data: ";
    private const long MaxTimeToLiveSeconds = 3650 * TimeSpan.SecondsPerDay;

    // A server sends an event every ten seconds, even if no key changes.
    private static readonly TimeSpan WatchTimeout = TimeSpan.FromSeconds(20);

    private static readonly UTF8Encoding StrictUtf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    public static IEnumerable<CliCommand> Create(ServerOptions options)
    {
        var key = new Argument<string>("key");
        var value = new Argument<string?>("value")
        {
            Description = "The value. Default: read from standard input",
            Arity = ArgumentArity.ZeroOrOne,
        };
        var expected = new Option<string?>("--expect") { Description = "Only if the key has this value" };
        var prefix = new Argument<string>("prefix")
        {
            Description = "The key prefix",
            DefaultValueFactory = static _ => string.Empty,
        };

        var get = new CliCommand("get", "Print a key's raw value, and to standard error the time that it has left") { key };
        get.SetAction(
            (parsed, cancellationToken) => CopyAsync(options, parsed, $"kv?key={parsed.Escaped(key)}", cancellationToken));
        yield return get;

        var ttl = CommandHelpers.Number("--ttl", "Seconds until the key expires. Default: never", 1, MaxTimeToLiveSeconds);
        var put = new CliCommand("put", "Write a key") { key, value, expected, ttl };
        put.SetAction(async (parsed, cancellationToken) =>
        {
            using var servers = options.ServersOf(parsed);
            return await servers.SendAndPrintAsync(
                parsed, HttpMethod.Put, WritePath(parsed, ttl),
                body: parsed.GetValue(value) is { } valueText
                    ? Encoding.UTF8.GetBytes(valueText)
                    : await ReadStandardInputAsync(cancellationToken),
                cancellationToken: cancellationToken);
        });
        yield return put;

        var renewal = CommandHelpers.Number("--ttl", "Seconds from now until the key expires", 1, MaxTimeToLiveSeconds);
        renewal.Required = true;
        yield return options.WithRequest(
            new("renew", "Give a key a new time to live, and keep its value") { key, expected, renewal },
            parsed => (HttpMethod.Patch, WritePath(parsed, renewal)));

        yield return options.WithRequest(new("delete", "Delete a key") { key }, parsed =>
            (HttpMethod.Delete, $"kv?key={parsed.Escaped(key)}"));

        var list = new CliCommand("list", "List keys with their values; --json: a line per key, with its version") { prefix };
        list.SetAction((parsed, cancellationToken) => ListAsync(options, parsed, parsed.Escaped(prefix), cancellationToken));
        yield return list;

        var watch = new CliCommand("watch", "Print changes as they happen, until Ctrl-C; --json: values in base64") { prefix };
        watch.SetAction((parsed, cancellationToken) => WatchAsync(options, parsed, parsed.Escaped(prefix), cancellationToken));
        yield return watch;

        var size = CommandHelpers.NonEmpty<string?>("--set", "The new quota, such as 256MiB");
        var dictionary = CommandHelpers.NonEmpty<string?>("--dictionary", "In an application: a dictionary that has this quota");
        yield return options.WithRequest(new("quota", "Show the keys' usage and quota, or set it") { size, dictionary }, parsed =>
            (parsed.GetValue(size) is null ? HttpMethod.Get : HttpMethod.Put, "quota?" + string.Join('&',
                new[] { (Name: "size", Value: parsed.GetValue(size)), (Name: "dictionary", Value: parsed.GetValue(dictionary)) }
                    .Where(static parameter => parameter.Value is not null)
                    .Select(static parameter => $"{parameter.Name}={Uri.EscapeDataString(parameter.Value!)}"))));

        string WritePath(ParseResult parsed, Option<long?> timeToLive)
        {
            var condition = parsed.GetValue(expected) is { } text ? $"&expect={Uri.EscapeDataString(text)}" : null;
            var expiry = parsed.GetValue(timeToLive) is { } seconds ? $"&ttl-ms={seconds * 1000}" : null;
            return $"kv?key={parsed.Escaped(key)}{condition}{expiry}";
        }
    }

    private static async Task<byte[]> ReadStandardInputAsync(CancellationToken cancellationToken)
    {
        using var memory = new MemoryStream();
        await using var input = Console.OpenStandardInput();
        await input.CopyToAsync(memory, cancellationToken);
        return memory.ToArray();
    }

    /// <summary>
    /// Prints the matching keys with their values. Each value is read separately, so the listing is not an atomic snapshot.
    /// </summary>
    private static async Task<int> ListAsync(
        ServerOptions options, ParseResult parsed, string prefix, CancellationToken cancellationToken)
    {
        using var servers = options.ServersOf(parsed);
        string? after = string.Empty;
        while (after is not null)
        {
            var keys = new List<JsonElement>();
            var exit = await servers.SendAndPrintAsync(
                parsed, HttpMethod.Get, $"kv?prefix={prefix}&after={after}", cancellationToken: cancellationToken,
                print: response =>
                {
                    keys.AddRange(response.GetProperty("keys").EnumerateArray().Select(static key => key.Clone()));
                    after = response.GetProperty("truncated").GetBoolean() ? GetString(keys[^1], "key") : null;
                });
            if (exit != ExitCode.Success)
            {
                return exit;
            }

            if (parsed.GetValue(options.AsJson))
            {
                keys.ForEach(key => parsed.Output().WriteLine(JsonSerializer.Serialize(key)));
                continue;
            }

            foreach (var key in keys.Select(static key => GetString(key, "key")))
            {
                using var response = await servers.SendAsync(
                    HttpMethod.Get, $"kv?key={key}", cancellationToken: cancellationToken);
                if (response.IsSuccessStatusCode)
                {
                    var value = FormatValue(await response.Content.ReadAsByteArrayAsync(cancellationToken));
                    var expiry = DescribeExpiry(response) is { } text ? $" ({text})" : null;
                    await parsed.Output().WriteLineAsync($"{key} = {value}{expiry}");
                }
                else if (response.StatusCode != HttpStatusCode.NotFound)
                {
                    return await ReportErrorAsync(parsed, response, cancellationToken);
                }
            }
        }

        return ExitCode.Success;
    }

    /// <summary>Prints each change as it arrives. If the server falls silent, the watch resumes at one that responds.</summary>
    private static async Task<int> WatchAsync(
        ServerOptions options, ParseResult parsed, string prefix, CancellationToken cancellationToken)
    {
        using var servers = options.ServersOf(parsed);
        while (!cancellationToken.IsCancellationRequested)
        {
            using var response = await servers.SendAsync(
                HttpMethod.Get, $"watch?prefix={prefix}", cancellationToken: cancellationToken);
            if (!response.IsSuccessStatusCode)
            {
                return await ReportErrorAsync(parsed, response, cancellationToken);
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
                    var change = JsonElement.Parse(line[Data.Length..]);
                    if (kind is "put" or "delete")
                    {
                        await parsed.Output().WriteLineAsync(
                            parsed.GetValue(options.AsJson) ? line[Data.Length..] : DescribeChange(change));
                        await parsed.Output().FlushAsync(cancellationToken);
                    }
                    else if (kind != "progress")
                    {
                        return GetString(change, "reason");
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

    private static string DescribeChange(JsonElement change)
    {
        var key = GetString(change, "key");
        if (change.TryGetProperty("value", out var value))
        {
            return $"{key} = {FormatValue(value.GetBytesFromBase64())}";
        }

        return change.TryGetProperty("expired", out _) ? $"{key} expired" : $"{key} deleted";
    }

    private static string? DescribeExpiry(HttpResponseMessage response) =>
        response.Headers.TryGetValues("X-Raft-TTL-Ms", out var values) && long.TryParse(values.First(), out var milliseconds)
            ? FormattableString.Invariant($"expires in {milliseconds / 1000.0:0.0} s")
            : null;

    private static string GetString(JsonElement element, string name) => element.GetProperty(name).GetString()!;

    /// <summary>Formats a value for a single line. A binary or multi-line value is shown as its length.</summary>
    private static string FormatValue(byte[] value)
    {
        try
        {
            var text = StrictUtf8.GetString(value);
            return text.Any(char.IsControl) ? $"({value.Length} bytes)" : text;
        }
        catch (DecoderFallbackException)
        {
            return $"({value.Length} bytes)";
        }
    }

    private static async Task<int> ReportErrorAsync(
        ParseResult parsed, HttpResponseMessage response, CancellationToken cancellationToken)
    {
        await parsed.Error().WriteAsync(await response.Content.ReadAsStringAsync(cancellationToken));
        return ExitCode.Failure;
    }

    /// <summary>Copies a value's raw bytes to standard output.</summary>
    private static async Task<int> CopyAsync(
        ServerOptions options, ParseResult parsed, string path, CancellationToken cancellationToken)
    {
        using var servers = options.ServersOf(parsed);
        using var response = await servers.SendAsync(HttpMethod.Get, path, cancellationToken: cancellationToken);
        if (!response.IsSuccessStatusCode)
        {
            return await ReportErrorAsync(parsed, response, cancellationToken);
        }

        await using var output = Console.OpenStandardOutput();
        await response.Content.CopyToAsync(output, cancellationToken);
        if (DescribeExpiry(response) is { } expiry)
        {
            await parsed.Error().WriteLineAsync($"{Environment.NewLine}({expiry})");
        }

        return ExitCode.Success;
    }
}
