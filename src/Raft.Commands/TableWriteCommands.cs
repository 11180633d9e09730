using System.CommandLine;
using System.Text.Json;
using Raft.Tables.Formats;
using Raft.Tables.Inspection;
using Raft.Tables.Rows;

namespace Raft.Commands;

/// <summary>The commands <c>table put</c>, <c>delete</c> and <c>import</c> (docs/operations/data.md).</summary>
internal sealed class TableWriteCommands(ServerOptions options)
{
    private static readonly RawJson Missing = new("null");

    private readonly Argument<string> _table = new("table") { Description = $"A table, or {RowKeys.RootTable} for the root" };
    private readonly Argument<string> _key = new("key") { Description = "The row's key, as 'table rows' shows it" };
    private readonly Option<bool> _dryRun = new("--dry-run") { Description = "Check and count, but change nothing" };
    private readonly Option<bool> _keepUnknown = new("--keep-unknown") { Description = "Accept properties that the type lacks" };

    private readonly Option<string> _expect =
        CommandHelpers.NonEmpty<string>("--expect", "Only if the row has this JSON value now; null if it must not exist");

    public CliCommand CreatePut()
    {
        var value = new Argument<string>("value") { Description = "The whole row, as JSON" };
        var version = CommandHelpers.Number(
            "--row-version", "The value's version, as in a history or an export. A migrated table needs it", 0, int.MaxValue);
        var put = new CliCommand("put", "Add or replace a row")
        {
            _table, _key, value, version, _expect, _dryRun, _keepUnknown,
        };
        put.SetAction((parsed, token) =>
        {
            var row = new RowLine { Value = ToJson(parsed.GetValue(value)), Version = (int?)parsed.GetValue(version) };
            return WriteOneAsync(parsed, row, token);
        });
        return put;
    }

    public CliCommand CreateDelete()
    {
        var delete = new CliCommand("delete", "Remove a row") { _table, _key, _expect, _dryRun };
        delete.SetAction((parsed, token) => WriteOneAsync(parsed, new RowLine { Removed = true }, token));
        return delete;
    }

    public CliCommand CreateImport()
    {
        var file = new Argument<string>("file") { Description = "JSON lines, as 'table export' prints them" };
        var overwrite = new Option<bool>("--overwrite") { Description = "Also replace rows that exist with another value" };
        var replacing = CommandHelpers.NonEmpty<string>(
            "--replacing", "Write only the rows that this export lists, and only if they still have its values");
        var property = new Option<string[]>("--property")
        {
            Description = "With --replacing: put back only this property, and keep the rest of each row. Repeatable",
        };
        var import = new CliCommand("import", "Add the rows of an export")
        {
            file, overwrite, replacing, property, _dryRun, _keepUnknown,
        };
        import.SetAction((parsed, token) =>
        {
            options.RequireEncryptionOfData(parsed);
            var path = parsed.GetRequiredValue(file);
            var properties = parsed.GetValue(property) ?? [];
            var rows = (parsed.GetValue(replacing), parsed.GetValue(overwrite)) switch
            {
                (null, _) when properties.Length > 0 =>
                    throw new UsageException("--property needs the rows as they are now; list them with --replacing"),
                (null, true) => RowFile.Read(path),
                (null, false) => RowFile.Read(path).Select(KeepExisting),
                ({ } replaced, false) => RowFile.ReadReplacing(path, replaced, properties),
                _ => throw new UsageException("--overwrite would ignore the conditions of --replacing; use one of them"),
            };
            return WriteAsync(parsed, rows, token);
        });
        return import;
    }

    private static SourcedRow KeepExisting(SourcedRow line) =>
        line.Row is { Expect: null, Removed: not true } ? line with { Row = line.Row with { Expect = Missing } } : line;

    private static RawJson? ToJson(string? text)
    {
        try
        {
            return text is null ? null : new RawJson(JsonElement.Parse(text).GetRawText());
        }
        catch (JsonException malformed)
        {
            throw new UsageException($"'{text}' is not JSON, in which a string needs double quotes: {malformed.Message}");
        }
    }

    private Task<int> WriteOneAsync(ParseResult parsed, RowLine action, CancellationToken cancellationToken)
    {
        var row = action with
        {
            Table = parsed.GetValue(_table),
            Key = parsed.GetValue(_key),
            Expect = ToJson(parsed.GetValue(_expect)),
        };
        return WriteAsync(parsed, [new SourcedRow(row, $"table {parsed.CommandResult.Command.Name}")], cancellationToken);
    }

    private async Task<int> WriteAsync(ParseResult parsed, IEnumerable<SourcedRow> rows, CancellationToken cancellationToken)
    {
        var urls = options.UrlsOf(parsed);
        using var client = options.ServersOf(parsed);
        var query = DataOptions.ToQuery(parsed, _dryRun, _keepUnknown);
        var upload = new RowUpload(client, FailoverHttpClient.GroupOf(urls[0]) is not null, query, parsed.Error());
        try
        {
            return await ProgressBar.RunAsync(parsed, "Importing", async report =>
            {
                await upload.SendAsync(rows, report, cancellationToken);
                return upload.Conflicts == 0 ? ExitCode.Success : ExitCode.Failure;
            });
        }
        finally
        {
            var unknown = parsed.GetValue(_dryRun) ? 0 : upload.Unknown;
            await parsed.Output().WriteLineAsync(Summarize(parsed, upload, unknown));
            if (unknown > 0)
            {
                await parsed.Error().WriteLineAsync(
                    $"The last request failed, so its {unknown} rows are not counted, although some may have taken "
                    + "effect. Repeating the command is safe.");
            }
        }
    }

    private string Summarize(ParseResult parsed, RowUpload upload, int unknown)
    {
        var counts = new { DryRun = parsed.GetValue(_dryRun), upload.Written, upload.Unchanged, upload.Conflicts, unknown };
        var verb = counts.DryRun ? "would be written" : "written";
        return parsed.GetValue(options.AsJson)
            ? JsonSerializer.Serialize(counts, DataFormat.Options)
            : $"{counts.Written} {verb}, {counts.Unchanged} unchanged, {counts.Conflicts} in conflict";
    }
}
