using System.CommandLine;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Json;
using Raft.Actors.Protocol.Primitives;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Endpoints;
using Raft.AspNetCore.Keys;
using Raft.AspNetCore.Requests;
using Raft.Collections.StateMachine;
using Raft.Tables.Formats;

namespace Raft.Commands;

/// <summary>The commands <c>kv get</c>, <c>list</c> and <c>export</c>, which read a running group or a backup.</summary>
internal sealed class KeyReadCommands(KeyOptions options)
{
    private readonly Option<string> _cursor = new DataOptions(options.Servers).Cursor;
    private readonly Option<long?> _limit = CommandHelpers.Number("--limit", "The most to show. Default: all", 1, int.MaxValue);

    public CliCommand CreateGet() => Create(
        new("get", "Print a key's raw value, and to standard error the time that it has left") { options.Key }, GetAsync);

    public CliCommand CreateList() => Create(
        new("list", "List keys with their values; --json: a line per key, with its version") { options.Prefix, _limit, _cursor },
        ListAsync);

    public CliCommand CreateExport() =>
        Create(new("export", "Print keys, values and expiries as JSON lines") { options.Prefix }, ExportAsync);

    private static async Task<int> PrintValueAsync(ParseResult parsed, byte[] value, long? timeToLive)
    {
        if (parsed.Output() == Console.Out)
        {
            await using var output = Console.OpenStandardOutput();
            await output.WriteAsync(value);
        }
        else
        {
            await parsed.Output().WriteAsync(System.Text.Encoding.UTF8.GetString(value));
        }

        if (timeToLive is { } left)
        {
            await parsed.Error().WriteLineAsync(Environment.NewLine + KeyOptions.DescribeExpiry(left));
        }

        return ExitCode.Success;
    }

    private static Task PrintJsonAsync(TextWriter output, ExportedKey line, StoredKey stored)
    {
        var whole = line.WithValue(stored.Value).WithDeadline(stored.Deadline) with
        {
            Key = KeySpelling.Format(stored.Key),
            TtlMs = stored.TimeToLive,
        };
        return output.WriteJsonLineAsync(JsonSerializer.Serialize((ExportedKey)whole, DataFormat.Options));
    }

    private static byte[] ParseCursor(string cursor)
    {
        try
        {
            return KeyCursor.Parse(cursor).After;
        }
        catch (RequestRefusedException invalid)
        {
            throw new UsageException(invalid.Message, invalid);
        }
    }

    private CliCommand Create(CliCommand command, Func<ParseResult, CancellationToken, Task<int>> run)
    {
        command.Add(options.Backup);
        command.SetAction(async (parsed, cancellationToken) =>
        {
            try
            {
                return await run(parsed, cancellationToken);
            }
            catch (Exception invalid) when (
                invalid is InvalidDataException or MalformedMessageException && parsed.GetValue(options.Backup) is { } file)
            {
                throw new IOException($"{file}: {invalid.Message}", invalid);
            }
        });
        return options.Servers.Backups.AddTo(command);
    }

    private async Task<int> GetAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var key = options.KeyOf(parsed);
        if (parsed.GetValue(options.Backup) is { } file)
        {
            var (_, stored) = await ReadBackupAsync(parsed, file, key, isOneGroup: true, cancellationToken)
                .FirstOrDefaultAsync(found => found.Key.Key.AsSpan().SequenceEqual(key), cancellationToken);
            return stored is null
                ? throw new IOException($"{file} has no such key; 'kv list --backup' shows its keys")
                : await PrintValueAsync(parsed, stored.Value, stored.TimeToLive);
        }

        using var servers = options.Servers.ServersOf(parsed);
        using var response = await servers.SendAsync(HttpMethod.Get, options.PathOf(parsed, key), body: null, cancellationToken);
        if (!response.IsSuccessStatusCode)
        {
            await parsed.Error().WriteAsync(await response.Content.ReadAsStringAsync(cancellationToken));
            return ExitCode.Failure;
        }

        long? timeToLive = response.Headers.TryGetValues(KeyHeaders.TimeToLive, out var values)
            ? long.Parse(values.First(), CultureInfo.InvariantCulture)
            : null;
        return await PrintValueAsync(parsed, await response.Content.ReadAsByteArrayAsync(cancellationToken), timeToLive);
    }

    private async Task<int> ListAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var output = parsed.Output();
        var limit = parsed.GetValue(_limit) ?? int.MaxValue;
        byte[] last = [];
        await foreach (var (position, stored) in ReadListAsync(parsed, limit, cancellationToken).Index())
        {
            if (position == limit)
            {
                var cursor = DataRequest.Format([.. options.ScopeOf(parsed), .. last]);
                await parsed.Error().WriteLineAsync($"there are more; continue with --cursor {cursor}");
                break;
            }

            var expiry = stored.TimeToLive is { } left ? $" {KeyOptions.DescribeExpiry(left)}" : null;
            await (parsed.GetValue(options.Servers.AsJson)
                ? PrintJsonAsync(output, new ExportedKey { Version = stored.Version }, stored)
                : output.WriteLineAsync(
                    $"{KeyOptions.Format(stored.Key, output)} = {KeyOptions.FormatValue(stored.Value)}{expiry}"));
            last = stored.Key;
        }

        return ExitCode.Success;
    }

    private async IAsyncEnumerable<StoredKey> ReadListAsync(
        ParseResult parsed, long limit, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var prefix = options.PrefixOf(parsed);
        var cursor = parsed.GetValue(_cursor);
        if (parsed.GetValue(options.Backup) is { } file)
        {
            var scope = options.ScopeOf(parsed);
            var after = cursor is null ? null : ParseCursor(cursor);
            if (after is not null && !after.AsSpan().StartsWith([.. scope, .. prefix]))
            {
                throw new UsageException("the cursor is from another list; keep its prefix and dictionary");
            }

            await foreach (var (_, stored) in ReadBackupAsync(parsed, file, prefix, isOneGroup: true, cancellationToken))
            {
                if (after is null || stored.Key.AsSpan().SequenceCompareTo(after.AsSpan(scope.Length)) > 0)
                {
                    yield return stored;
                }
            }

            yield break;
        }

        // One more key shows whether the page is the last.
        using var servers = options.Servers.ServersOf(parsed);
        var keys = new ServerKeys(servers, options.PathOf(parsed, "kv"))
        {
            PageSize = (int)Math.Min(limit + 1, KeyValueLimits.MaxListedKeys),
        };
        await foreach (var stored in keys.ReadAsync(prefix, cursor, withValues: true, cancellationToken))
        {
            yield return stored;
        }
    }

    private async Task<int> ExportAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        var prefix = options.PrefixOf(parsed);
        var dictionary = parsed.GetValue(options.Dictionary);
        var keys = parsed.GetValue(options.Backup) is { } file
            ? ReadBackupAsync(parsed, file, prefix, isOneGroup: dictionary is not null, cancellationToken)
            : ReadGroupsAsync(parsed, prefix, cancellationToken);
        await foreach (var (group, stored) in keys)
        {
            // A dictionary's line names no group, so that it can follow the dictionary to another.
            if (stored.TimeToLive != 0)
            {
                var line = new ExportedKey { Group = dictionary is null ? group : null, Dictionary = dictionary };
                await PrintJsonAsync(parsed.Output(), line, stored.Deadline is null ? stored : stored with { TimeToLive = null });
            }
        }

        return ExitCode.Success;
    }

    private async IAsyncEnumerable<(string Group, StoredKey Key)> ReadGroupsAsync(
        ParseResult parsed, byte[] prefix, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        options.Servers.RequireEncryptionOfData(parsed);
        using var servers = options.Servers.ServersOf(parsed);
        (string Group, string Path)[] sources = parsed.GetValue(options.Dictionary) is not null
            ? [(string.Empty, options.PathOf(parsed, "kv"))]
            : [.. from listed in (await servers.GetAsync<DictionaryList>("dictionaries", cancellationToken)).Groups
                  select (listed.Name, $"/groups/{listed.Name}/kv?")];
        if (sources is [])
        {
            throw new HttpRequestException("this process has no dictionaries; add one with AddDictionary");
        }

        foreach (var (group, path) in sources)
        {
            var keys = new ServerKeys(servers, path);
            await foreach (var stored in keys.ReadAsync(prefix, null, withValues: true, cancellationToken))
            {
                yield return (group, stored);
            }
        }
    }

    private async IAsyncEnumerable<(string Group, StoredKey Key)> ReadBackupAsync(
        ParseResult parsed, string file, byte[] prefix, bool isOneGroup,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var scope = options.ScopeOf(parsed);
        var onlyGroup = parsed.GetValue(options.Servers.Group);
        var codec = options.Servers.Backups.CodecOf(parsed);
        await using var stream = await BackupFiles.OpenSeekableAsync(file, parsed);
        var backup = await BackupKeys.VerifyAsync(stream, codec, onlyGroup, cancellationToken);

        // A mistyped name must not look like an empty dictionary.
        var groups = await backup.ReadAsync(scope, cancellationToken).Select(static key => key.Group).Distinct()
            .ToListAsync(cancellationToken);
        if (groups is [])
        {
            var dictionary = parsed.GetValue(options.Dictionary) is { } name ? $" of dictionary '{name}'" : null;
            throw new IOException(
                $"{file} has no keys{dictionary} in {onlyGroup ?? "any group"}; 'raftctl backup verify' lists its groups");
        }

        if (isOneGroup && groups.Count > 1)
        {
            throw new IOException($"{file} has keys in the groups {string.Join(", ", groups)}; name one with --group");
        }

        var expired = 0;
        await foreach (var (group, key) in backup.ReadAsync(scope, cancellationToken))
        {
            var isListed = key.Key.AsSpan().StartsWith(prefix);
            expired += isListed && key.TimeToLive <= 0 ? 1 : 0;
            if (isListed && key.TimeToLive is null or > 0)
            {
                yield return (group, key);
            }
        }

        if (expired > 0)
        {
            await parsed.Error().WriteLineAsync($"Keys that have expired by this machine's clock, and are left out: {expired}");
        }
    }
}
