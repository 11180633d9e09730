using System.CommandLine;
using System.Text.Json.Nodes;
using Raft.AspNetCore.Keys;
using Raft.Collections.StateMachine;
using Raft.Tables.Formats;

namespace Raft.Commands;

/// <summary>
/// <c>kv delete</c>, for one key or for all with a prefix. It deletes those in several transactions, because the atomic deletion
/// of <c>DELETE /kv?prefix=</c> takes only so many.
/// </summary>
internal sealed class KeyDeleteCommand(KeyOptions options)
{
    private const int MaxBatchBytes = 48 * 1024;

    private readonly Argument<string?> _key =
        new("key") { Description = options.Key.Description, Arity = ArgumentArity.ZeroOrOne };

    private readonly Option<string?> _prefix = CommandHelpers.NonEmpty<string?>("--prefix", "All keys that begin with this");
    private readonly Option<bool> _all = new("--all") { Description = "All keys of the dictionary, or else of the group" };
    private readonly Option<bool> _yes = CommandHelpers.Yes();

    public CliCommand Create()
    {
        var delete = new CliCommand("delete", "Delete a key; several keys only with --yes") { _key, _prefix, _all, _yes };
        delete.SetAction(async (parsed, cancellationToken) =>
        {
            using var servers = options.Servers.ServersOf(parsed);
            return await ((parsed.GetValue(_key), parsed.GetValue(_prefix), parsed.GetValue(_all)) switch
            {
                ({ } key, null, false) => servers.SendAndPrintAsync(
                    parsed, HttpMethod.Delete, options.PathOf(parsed, KeyOptions.ParseKey(key)),
                    cancellationToken: cancellationToken),
                (null, { } text, false) when KeyOptions.Parse(text) is [_, ..] prefix =>
                    DeleteAllAsync(parsed, servers, prefix, cancellationToken),
                (null, null, true) => DeleteAllAsync(parsed, servers, [], cancellationToken),
                _ => throw new UsageException("give exactly one of a key, a --prefix that is not empty, and --all"),
            });
        });
        return delete;
    }

    private async Task<int> DeleteAllAsync(
        ParseResult parsed, FailoverHttpClient servers, byte[] prefix, CancellationToken cancellationToken)
    {
        var isDryRun = !parsed.GetValue(_yes);
        var path = options.PathOf(parsed, "kv");
        var scope = options.ScopeOf(parsed);
        var batch = new List<byte[]>();
        var bytes = 0;
        var count = 0L;
        try
        {
            var keys = new ServerKeys(servers, path);
            await foreach (var stored in keys.ReadAsync(prefix, null, withValues: false, cancellationToken))
            {
                var size = scope.Length + stored.Key.Length;
                if (batch.Count == KeyValueLimits.MaxTransactionKeys || bytes + size > MaxBatchBytes)
                {
                    await FlushAsync();
                }

                batch.Add(stored.Key);
                bytes += size;
            }

            await FlushAsync();
        }
        catch (HttpRequestException failure) when (count > 0 && !isDryRun)
        {
            throw new HttpRequestException($"deleted {count} keys, and then stopped: {failure.Message}", failure);
        }

        await parsed.Output().WriteLineAsync(parsed.GetValue(options.Servers.AsJson)
            ? new JsonObject { ["matched"] = count, ["changed"] = isDryRun ? 0 : count }.ToString()
            : $"{(isDryRun ? "would delete" : "deleted")} {count} keys");
        if (isDryRun)
        {
            await parsed.Error().WriteLineAsync("nothing was changed; add --yes to proceed");
        }

        return isDryRun ? ExitCode.Failure : ExitCode.Success;

        async Task FlushAsync()
        {
            if (!isDryRun && batch.Count > 0)
            {
                var body = DataFormat.Write(batch.Select(static key => new { Op = "delete", Key = PercentEncoding.Encode(key) }));
                if ((await servers.SendJsonAsync(HttpMethod.Post, path, body, cancellationToken)).FindError() is { } failure)
                {
                    throw new HttpRequestException(failure.Error);
                }
            }

            count += batch.Count;
            batch.Clear();
            bytes = 0;
        }
    }
}
