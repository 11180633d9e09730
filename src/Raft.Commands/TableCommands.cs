using System.CommandLine;
using System.Text.Json;
using System.Text.Json.Nodes;
using Raft.Actors.Protocol.Primitives;
using Raft.AspNetCore.Contracts;
using Raft.Tables.Formats;
using Raft.Tables.Inspection;
using Raft.Tables.Keys;
using Raft.Tables.Rows;

namespace Raft.Commands;

/// <summary>The <c>table</c> commands. Rows and changes are JSON lines, and notes go to standard error.</summary>
internal sealed class TableCommands(ServerOptions options)
{
    private readonly DataOptions _data = new(options);
    private readonly Argument<string> _table = new("table") { Description = $"A table, or {RowKeys.RootTable} for the root" };
    private readonly Argument<string?> _exported = Optional("table", "Only this table");
    private readonly Argument<string?> _key = Optional("key", "A row's key, with commas between its parts");
    private readonly Option<string> _backup =
        CommandHelpers.NonEmpty<string>("--backup", "Read the backup at this path or URL, without a server");

    private readonly Option<string?> _fingerprint =
        CommandHelpers.NonEmpty<string?>("--fingerprint", "Only the row that an error or the status calls so, as in #1a2b3c4d");

    public CliCommand Create()
    {
        var list = new CliCommand("list", "Show each table's rows and bytes");
        var rows = new CliCommand("rows", "Show a page of rows, or look one up");
        var history = new CliCommand("history", "Show a row's changes that are still in the log, the newest first");
        var export = options.Backups.AddTo(new("export", "Print all rows as JSON lines") { _exported, _backup, _fingerprint });
        foreach (var command in new[] { rows, history })
        {
            command.Add(_table);
            command.Add(_key);
            Array.ForEach<Option>([_data.Limit, _data.Cursor], command.Add);
        }

        list.SetAction(ListAsync);
        rows.SetAction((parsed, token) => ShowAsync(parsed, "rows", "rows", token));
        history.SetAction((parsed, token) => ShowAsync(parsed, "history", "changes", token));
        export.SetAction((parsed, token) =>
            parsed.GetValue(_backup) is { } file ? ExportBackupAsync(parsed, file, token) : ExportAsync(parsed, token));
        var writes = new TableWriteCommands(options);
        return new CliCommand("table", "Show, export and repair an application's data")
        {
            list, rows, history, export, writes.CreatePut(), writes.CreateDelete(), writes.CreateImport(),
        };
    }

    private static Argument<string?> Optional(string name, string description) =>
        new(name) { Description = description, Arity = ArgumentArity.ZeroOrOne };

    private Task PrintAsync(ParseResult parsed, string group, RowView row)
    {
        if (parsed.GetValue(_fingerprint) is { } wanted && KeyText.FingerprintOf(row.Key) != $"#{wanted.TrimStart('#')}")
        {
            return Task.CompletedTask;
        }

        var line = new { Group = group, row.Table, row.Key, row.Version, row.Value };
        return parsed.Output().WriteJsonLineAsync(JsonSerializer.Serialize(line, DataFormat.Options));
    }

    private static IEnumerable<JsonNode> ItemsOf(JsonNode parent, string name) =>
        parent[name]?.AsArray().OfType<JsonNode>() ?? [];

    private ValueTask<JsonObject> GetTablesAsync(ParseResult parsed, CancellationToken cancellationToken) =>
        _data.RequestPagesAsync(parsed, HttpMethod.Get, "tables", cancellationToken).FirstAsync(cancellationToken);

    private async Task<int> ListAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var listed = await GetTablesAsync(parsed, cancellationToken);
        var lines = listed.Read<TableList>().Groups.SelectMany(static group => (string[])
        [
            $"{group.Name}: {group.Bytes} bytes, including indexes, {group.IdempotencyKeys} idempotency keys, "
                + $"{group.Timers.Count} timers and {group.Outbox.Count} messages",
            $"  {"table",-30} {"rows",10} {"bytes",12}  key",
            .. group.Tables.Select(static table =>
                $"  {table.Name,-30} {table.Rows,10} {table.Bytes,12}  {table.KeyType ?? "-"}"),
        ]);
        await parsed.Output().WriteLineAsync(parsed.GetValue(options.AsJson)
            ? listed.ToString()
            : string.Join(Environment.NewLine, lines.DefaultIfEmpty("no group with a TypedStateMachine<TState> was found")));
        return ExitCode.Success;
    }

    /// <summary>Prints the first page that is not empty.</summary>
    private async Task<int> ShowAsync(ParseResult parsed, string endpoint, string items, CancellationToken cancellationToken)
    {
        var key = parsed.GetValue(_key);
        var path = $"tables/{parsed.Escaped(_table)}/{endpoint}{DataOptions.ToQuery(parsed, _data.Limit)}"
            + DataOptions.Parameter("key", key);
        await foreach (var page in _data.RequestPagesAsync(parsed, HttpMethod.Get, path, cancellationToken))
        {
            foreach (var item in ItemsOf(page, items))
            {
                await parsed.Output().WriteJsonLineAsync(item.ToJsonString(DataFormat.Options));
            }

            var end = page.Read<PageEnd>();
            if (end.Reach is { } reach)
            {
                var since = reach.Since is { } time ? $" of {time:u}" : null;
                await parsed.Error().WriteLineAsync(
                    $"the history of {reach.Group} reaches back to entry {reach.Index}{since}; {reach.Reason}");
            }

            if (ItemsOf(page, items).Any())
            {
                if (end.Cursor is { } cursor)
                {
                    await parsed.Error().WriteLineAsync($"there may be more; continue with --cursor {cursor}");
                }

                return ExitCode.Success;
            }
        }

        await parsed.Error().WriteLineAsync($"found no {items}{(key is null ? null : $" for the key '{key}'")}");
        var isMissing = key is not null && parsed.GetValue(_data.Cursor) is null;
        return isMissing ? ExitCode.Failure : ExitCode.Success;
    }

    private async Task<int> ExportAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        options.RequireEncryptionOfData(parsed);
        var only = parsed.GetValue(_exported);
        var tables = (await GetTablesAsync(parsed, cancellationToken)).Read<TableList>().Groups
            .SelectMany(static group => group.Tables.Select(table => (Group: group.Name, table.Name)))
            .Where(table => only is null || table.Name == only)
            .ToList();
        foreach (var (group, table) in tables)
        {
            var path = $"/groups/{group}/tables/{Uri.EscapeDataString(table)}/rows?{DataOptions.LargestPage}";
            await foreach (var page in _data.RequestPagesAsync(parsed, HttpMethod.Get, path, cancellationToken))
            {
                foreach (var row in page.Read<RowList>().Rows)
                {
                    await PrintAsync(parsed, group, row);
                }
            }
        }

        return tables.Count > 0
            ? ExitCode.Success
            : throw new HttpRequestException($"found no table {only ?? "at all"}; see 'raftctl table list'");
    }

    private async Task<int> ExportBackupAsync(ParseResult parsed, string file, CancellationToken cancellationToken)
    {
        var only = parsed.GetValue(_exported);
        var onlyGroup = parsed.GetValue(options.Group);
        var tables = new SortedSet<string>(StringComparer.Ordinal);
        var codec = options.Backups.CodecOf(parsed);
        await using var backup = await BackupFiles.OpenSeekableAsync(file, parsed);
        try
        {
            await foreach (var (group, row) in BackupRows.ReadAsync(backup, codec, onlyGroup, cancellationToken))
            {
                tables.Add(row.Table);
                if (only is null || row.Table == only)
                {
                    await PrintAsync(parsed, group, row);
                }
            }
        }
        catch (Exception invalid) when (invalid is InvalidDataException or MalformedMessageException or JsonException)
        {
            throw new IOException($"{file}: {invalid.Message}", invalid);
        }

        if (tables.Count == 0)
        {
            throw new IOException($"{file} has no rows of {onlyGroup ?? "any group"}; 'raftctl backup verify' lists its groups");
        }

        return only is null || tables.Contains(only)
            ? ExitCode.Success
            : throw new IOException($"{file} has no rows of {only}, only of {string.Join(", ", tables)}");
    }
}
