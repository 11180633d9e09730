using System.CommandLine;
using System.Net;
using System.Text;
using System.Text.Json;

namespace Raft.Commands;

/// <summary>
/// The data commands: <c>get</c>, <c>put</c>, <c>delete</c>, <c>list</c>, <c>watch</c>, <c>quota</c> and <c>locks</c>.
/// </summary>
internal static class KeyCommands
{
    private const string Event = "event: ";
    private const string Data = "data: ";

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

        var get = new CliCommand("get", "Print a key's raw value") { key };
        get.SetAction(
            (parsed, cancellationToken) => CopyAsync(options, parsed, $"kv?key={parsed.Escaped(key)}", cancellationToken));
        yield return get;

        var put = new CliCommand("put", "Write a key") { key, value, expected };
        put.SetAction(async (parsed, cancellationToken) =>
        {
            using var servers = options.ServersOf(parsed);
            var condition = parsed.GetValue(expected) is { } text ? $"&expect={Uri.EscapeDataString(text)}" : string.Empty;
            return await servers.SendAndPrintAsync(
                parsed, HttpMethod.Put, $"kv?key={parsed.Escaped(key)}{condition}",
                body: parsed.GetValue(value) is { } valueText
                    ? Encoding.UTF8.GetBytes(valueText)
                    : await ReadStandardInputAsync(cancellationToken),
                cancellationToken: cancellationToken);
        });
        yield return put;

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
                    await parsed.Output().WriteLineAsync($"{key} = {value}");
                }
                else if (response.StatusCode != HttpStatusCode.NotFound)
                {
                    return await ReportErrorAsync(parsed, response, cancellationToken);
                }
            }
        }

        return ExitCode.Success;
    }

    /// <summary>Reads the stream of server-sent events line by line, and prints each change as it arrives.</summary>
    private static async Task<int> WatchAsync(
        ServerOptions options, ParseResult parsed, string prefix, CancellationToken cancellationToken)
    {
        using var servers = options.ServersOf(parsed);
        using var response = await servers.SendAsync(
            HttpMethod.Get, $"watch?prefix={prefix}", cancellationToken: cancellationToken);
        if (!response.IsSuccessStatusCode)
        {
            return await ReportErrorAsync(parsed, response, cancellationToken);
        }

        var output = parsed.Output();
        var error = parsed.Error();
        try
        {
            using var events = new StreamReader(await response.Content.ReadAsStreamAsync(cancellationToken));
            var kind = string.Empty;
            while (await events.ReadLineAsync(cancellationToken) is { } line)
            {
                if (line.StartsWith(Event, StringComparison.Ordinal))
                {
                    kind = line[Event.Length..];
                }
                else if (line.StartsWith(Data, StringComparison.Ordinal) && kind != "progress")
                {
                    using var change = JsonDocument.Parse(line[Data.Length..]);
                    if (kind is not ("put" or "delete"))
                    {
                        await error.WriteLineAsync(GetString(change.RootElement, "reason"));
                        return ExitCode.Failure;
                    }

                    await output.WriteLineAsync(
                        parsed.GetValue(options.AsJson) ? line[Data.Length..]
                        : kind == "delete" ? $"{GetString(change.RootElement, "key")} deleted"
                        : $"{GetString(change.RootElement, "key")} = "
                            + FormatValue(change.RootElement.GetProperty("value").GetBytesFromBase64()));
                    await output.FlushAsync(cancellationToken);
                }
            }
        }
        catch (OperationCanceledException)
        {
            // Ctrl-C is the normal way to end a watch.
            return ExitCode.Success;
        }

        await error.WriteLineAsync("the server closed the watch; further changes are missed until you watch again");
        return ExitCode.Failure;
    }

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
        return ExitCode.Success;
    }
}
