using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Serialization;
using Raft.AspNetCore.Keys;
using Raft.Collections.StateMachine;
using Raft.Tables.Formats;
using Raft.Tables.Inspection;

namespace Raft.Commands;

/// <summary>A line of <c>kv export</c>. It names a dictionary, or else a group whose whole keys it has.</summary>
internal sealed record ExportedKey : KeyLine
{
    [JsonPropertyOrder(-1)]
    public string? Group { get; init; }

    [JsonPropertyOrder(-1)]
    public string? Dictionary { get; init; }
}

/// <summary>One run of <c>kv import</c>, which sends the lines of an export in batches, until one is refused.</summary>
internal sealed class KeyImportCommand(KeyOptions options, ParseResult parsed, FailoverHttpClient client, string query)
{
    // Proxies commonly take 1 MiB.
    private const int MaxBatchLength = 512 * 1024;

    private readonly bool _hasGroup = FailoverHttpClient.GroupOf(options.Servers.UrlsOf(parsed)[0]) is not null;
    private readonly List<(string Source, byte[] Key, KeyLine Line)> _batch = [];
    private ExportedKey? _first;
    private string? _path;
    private long _batchLength;
    private long _written;
    private long _unchanged;
    private long _conflicts;
    private long _expired;
    private int _unknown;

    public static CliCommand Create(KeyOptions options)
    {
        var file = new Argument<string>("file") { Description = "JSON lines, as 'kv export' prints them" };
        var overwrite = new Option<bool>("--overwrite") { Description = "Also replace keys that exist with another value" };
        var dryRun = new Option<bool>("--dry-run") { Description = "Check and count, but change nothing" };
        var import = new CliCommand("import", "Add the keys of an export") { file, overwrite, dryRun };
        import.SetAction(async (parsed, cancellationToken) =>
        {
            options.Servers.RequireEncryptionOfData(parsed);
            using var client = options.Servers.ServersOf(parsed);
            var run = new KeyImportCommand(options, parsed, client, DataOptions.ToQuery(parsed, overwrite, dryRun));
            try
            {
                return await ProgressBar.RunAsync(
                    parsed, "Importing", report => run.SendAsync(parsed.GetRequiredValue(file), report, cancellationToken));
            }
            finally
            {
                await run.SummarizeAsync(parsed.GetValue(dryRun));
            }
        });
        return import;
    }

    private static (ExportedKey Line, byte[] Key, byte[] Value) Parse(string text, string source)
    {
        try
        {
            var line = JsonSerializer.Deserialize<ExportedKey>(text, KeyLine.Strict);
            if (line is not { Key.Length: > 0 }
                || KeySpelling.Parse(line.Key) is not { Length: <= KeyValueLimits.MaxKeyBytes } key)
            {
                throw new JsonException($"its 'key' is missing, garbled, or longer than {KeyValueLimits.MaxKeyBytes} bytes");
            }

            _ = line.ReadDeadline() ?? line.ReadTimeToLive();
            return (line, key, line.ReadValue());
        }
        catch (JsonException malformed)
        {
            throw new IOException(
                $"{source} is not a key as 'kv export' prints it: {TerminalText.Escape(malformed.Message)}", malformed);
        }
    }

    private async Task<int> SendAsync(string file, Action<ProgressReport> report, CancellationToken cancellationToken)
    {
        try
        {
            foreach (var (text, source, progress) in JsonLines.Read(file))
            {
                var (line, key, value) = Parse(text, source);
                var path = PathOf(line, source);
                var sent = new KeyLine { Key = PercentEncoding.Encode(key), Base64 = value, TtlMs = line.TtlMs }
                    .WithDeadline(line.ReadDeadline());
                var length = sent.Key!.Length + (value.Length * 4 / 3);
                if (path != _path || _batch.Count == KeyValueLimits.MaxTransactionKeys || _batchLength + length > MaxBatchLength)
                {
                    await FlushAsync(cancellationToken);
                    report(progress);
                }

                _path = path;
                _batch.Add((source, key, sent));
                _batchLength += length;
            }
        }
        finally
        {
            // The keys before a malformed line are written too, wherever the batches end.
            await FlushAsync(cancellationToken);
        }

        return _conflicts == 0 ? ExitCode.Success : ExitCode.Failure;
    }

    /// <summary>Returns the request for a line. The options redirect one group or dictionary, but never merge two.</summary>
    private string PathOf(ExportedKey line, string source)
    {
        _first ??= line;
        var dictionary = parsed.GetValue(options.Dictionary);
        if (dictionary is not null && line is { Group: not null, Dictionary: null })
        {
            throw new IOException($"{source} is from a whole group, so its key names its dictionary; omit --dictionary");
        }

        if ((_hasGroup && line.Group != _first.Group) || (dictionary is not null && line.Dictionary != _first.Dictionary))
        {
            throw new IOException(
                $"{source} is from another group or dictionary than the first line; omit --group and --dictionary");
        }

        var group = _hasGroup || line.Group is null ? null : $"/groups/{Uri.EscapeDataString(line.Group)}/";
        return $"{group}import{query}{DataOptions.Parameter("dictionary", dictionary ?? line.Dictionary)}";
    }

    private async Task FlushAsync(CancellationToken cancellationToken)
    {
        if (_batch.ToArray() is not [var first, ..] batch)
        {
            return;
        }

        _batch.Clear();
        _batchLength = 0;
        _unknown = batch.Length;
        var body = DataFormat.Write(Array.ConvertAll(batch, static item => item.Line));
        var response = await client.SendJsonAsync(HttpMethod.Post, _path!, body, cancellationToken);
        if (response.FindError() is { } failure)
        {
            _unknown = failure.Outcome == "notDone" ? 0 : _unknown;
            throw new HttpRequestException($"stopped at {first.Source}: {TerminalText.Escape(failure.Error)}");
        }

        var result = response.Read<RowWriteReport>();
        _unknown = 0;
        _written += result.Written;
        _unchanged += result.Unchanged;
        _expired += result.Expired ?? 0;
        _conflicts += result.Conflicts.Count;
        foreach (var (source, key, _) in result.Conflicts.Select(position => batch[position]))
        {
            await parsed.Error().WriteLineAsync(
                $"{source}: the key {KeyOptions.Format(key, parsed.Error())} exists with another value, and was left as it is; "
                + "--overwrite replaces it");
        }

        if (result.Invalid is { } invalid)
        {
            throw new IOException($"{batch[invalid.Position].Source}: {TerminalText.Escape(invalid.Reason)}");
        }
    }

    private async Task SummarizeAsync(bool dryRun)
    {
        var unknown = dryRun ? 0 : _unknown;
        var counts = new
        {
            dryRun,
            Written = _written,
            Unchanged = _unchanged,
            Conflicts = _conflicts,
            Expired = _expired,
            unknown,
        };
        var expired = _expired > 0 ? $", {_expired} expired" : null;
        await parsed.Output().WriteLineAsync(parsed.GetValue(options.Servers.AsJson)
            ? JsonSerializer.Serialize(counts, DataFormat.Options)
            : $"{_written} {(dryRun ? "would be written" : "written")}, {_unchanged} unchanged, {_conflicts} in conflict"
                + expired);
        if (unknown > 0)
        {
            await parsed.Error().WriteLineAsync(
                $"The last request failed, so its {unknown} keys are not counted, although some may have taken effect. "
                + "Repeating the command is safe.");
        }
    }
}
