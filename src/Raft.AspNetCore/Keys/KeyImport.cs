using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Collections.StateMachine;
using Raft.Messages;
using Raft.Tables.Inspection;

namespace Raft.AspNetCore.Keys;

/// <summary>
/// <c>POST /import</c> adds the keys of an export, in several transactions. A key that already has its value is left alone, so an
/// import can be repeated. A key whose deadline has passed, by the group's time, is left out.
/// </summary>
internal sealed class KeyImport(
    KeyRequest request, List<KeyValueCommand> lines, List<long?> deadlines, bool overwrites, bool isDryRun)
{
    // The application's commands wait for each transaction, and its default limit is 96 KiB.
    private const int MaxBatchKeys = 250;
    private const int MaxBatchBytes = 64 * 1024;

    // Each read may return the largest value.
    private const int MaxConcurrentReads = 16;

    private readonly List<int> _conflicts = [];
    private int _written;
    private int _unchanged;
    private int _expired;
    private InvalidLine? _invalid;

    private enum Difference
    {
        None,
        Conflict,
        Write,
    }

    public static async Task RunAsync(KeyRequest request)
    {
        request.AllowOnly("overwrite", "dry-run");
        request.RefuseConditionHeaders();
        var overwrites = request.HasFlag("overwrite");
        var isDryRun = request.HasFlag("dry-run");
        var deadlines = new List<long?>();
        var lines = await KeyBatchReader.ReadAsync<KeyLine>(request, "key", (line, key) =>
        {
            deadlines.Add(line.ReadDeadline());
            var put = KeyValueCommand.Put(key, line.ReadValue(), overwrites ? KeyValueCondition.None : KeyValueCondition.Absent);
            return put with { TimeToLive = line.ExpiresAt is null ? line.ReadTimeToLive() : 0 };
        });
        await request.RespondAsync(await new KeyImport(request, lines, deadlines, overwrites, isDryRun).WriteAllAsync());
    }

    private async Task<RowWriteReport> WriteAllAsync()
    {
        // The lines before an invalid one are written too, wherever the client's requests end.
        var invalid = await request.Group.FindInvalidAsync(lines, request.Context.RequestAborted);
        invalid = await FindInvalidDeadlineAsync(invalid?.Position ?? lines.Count) ?? invalid;
        try
        {
            foreach (var batch in SplitIntoBatches(invalid?.Position ?? lines.Count))
            {
                await WriteAsync(batch);
            }
        }
        catch (Exception failed) when (_written > 0 && !isDryRun && failed is KeyRequestException or RequestRefusedException)
        {
            var cause = (failed as KeyRequestException)?.Response switch
            {
                GatewayResponse.Failed refused => refused.Failure.Message,
                GatewayResponse.NoResponse silent => silent.Error,
                _ => failed.Message,
            };
            throw new KeyRequestException(new GatewayResponse.NoResponse(
                $"the import is incomplete, so repeat it: {cause}", RaftOutcome.Unknown, TimedOut: false));
        }

        _conflicts.Sort();
        return new(_written, _unchanged, _conflicts, _invalid ?? (invalid is var (line, reason) ? new(line, reason) : null))
        {
            Expired = _expired,
        };
    }

    private async Task<(int Position, string Reason)?> FindInvalidDeadlineAsync(int count)
    {
        if (deadlines.FindIndex(0, count, static deadline => deadline is not null) is not (>= 0 and var first))
        {
            return null;
        }

        if (await ReadRealTimeAsync() is not { } now)
        {
            return (first, $"the key has 'expiresAt', but the group has no real time below level {GroupLevel.RealTimeExpiry}; "
                + "run 'raftctl upgrade finish', or give 'ttlMs' instead");
        }

        return deadlines.FindIndex(0, count, deadline => deadline - now > KeyValueLimits.MaxTimeToLive) is >= 0 and var distant
            ? (distant, "'expiresAt' is more than 3,650 days away; leave it out for a permanent key")
            : null;
    }

    /// <summary>Returns the time that a majority's clocks have reached, so that one wrong clock drops no key.</summary>
    private async Task<long?> ReadRealTimeAsync()
    {
        request.RenewDeadline();
        return (await request.ReadRangeAsync(KeyValueQuery.Range(default, default, limit: 0))).Result.RealTime;
    }

    /// <summary>Gives each line with a deadline the time that it has left, and returns the lines that have not expired.</summary>
    private async Task<int[]> DropExpiredAsync(int[] positions)
    {
        var dated = Array.FindAll(positions, position => deadlines[position] is not null);
        if (dated is [])
        {
            return positions;
        }

        var now = await ReadRealTimeAsync() ?? throw KeyRequest.Undecodable(RaftOutcome.NotDone, "the group's time");
        foreach (var position in dated)
        {
            lines[position] = lines[position] with { TimeToLive = deadlines[position]!.Value - now };
        }

        var living = Array.FindAll(positions, position => deadlines[position] is not { } deadline || deadline > now);
        _expired += positions.Length - living.Length;
        return living;
    }

    private IEnumerable<int[]> SplitIntoBatches(int count)
    {
        var keys = new SortedSet<KeyValueEntry>(KeyOrder.Instance);
        var bytes = 0;
        for (var position = 0; position < count; position++)
        {
            var key = KeyValueEntry.Probe(lines[position].Key);
            var size = key.Key.Length + lines[position].Value.Length;
            if (keys.Count > 0 && (keys.Count == MaxBatchKeys || bytes + size > MaxBatchBytes || keys.Contains(key)))
            {
                yield return [.. Enumerable.Range(position - keys.Count, keys.Count)];
                keys.Clear();
                bytes = 0;
            }

            keys.Add(key);
            bytes += size;
        }

        yield return [.. Enumerable.Range(count - keys.Count, keys.Count)];
    }

    private async Task WriteAsync(int[] positions)
    {
        if (_invalid is not null)
        {
            return;
        }

        var missing = new List<int>();
        foreach (var chunk in (await DropExpiredAsync(positions)).Chunk(MaxConcurrentReads))
        {
            request.RenewDeadline();
            foreach (var (position, difference) in chunk.Zip(await Task.WhenAll(chunk.Select(CompareAsync))))
            {
                _unchanged += difference == Difference.None ? 1 : 0;
                (difference switch { Difference.Write => missing, Difference.Conflict => _conflicts, _ => null })?.Add(position);
            }
        }

        if (isDryRun || missing is [] || await TryCommitAsync(missing))
        {
            _written += missing.Count;
        }
        else if (missing.Count > 1)
        {
            // Halving finds the key that was added meanwhile, the first that exceeds the quota, or a size that the leader takes.
            foreach (var half in missing.Chunk((missing.Count + 1) / 2))
            {
                await WriteAsync(half);
            }
        }
        else if (_invalid is null)
        {
            _conflicts.Add(missing[0]);
        }
    }

    private async Task<Difference> CompareAsync(int position)
    {
        var line = lines[position];
        var (stored, _) = await request.ReadAsync<KeyValueQueryResult.Value>(KeyValueQuery.Get(line.Key));
        var hasValue = stored.Exists && stored.Bytes.Span.SequenceEqual(line.Value.Span);
        var isPermanent = stored.TimeToLive is null && line.TimeToLive == 0;
        if (hasValue && (isPermanent || !overwrites))
        {
            return Difference.None;
        }

        return stored.Exists && !overwrites ? Difference.Conflict : Difference.Write;
    }

    private async Task<bool> TryCommitAsync(List<int> positions)
    {
        // A transaction's framing would push the largest key and value beyond the limit.
        var command = positions is [var only]
            ? KeyValueCommandCodec.Encode(lines[only])
            : KeyValueTransaction.Encode(positions.Select(position => lines[position]));
        try
        {
            request.RenewDeadline();
            return (await request.ApplyAsync(new Apply(command))).Kind != KeyValueResultKind.ConditionFailed;
        }
        catch (KeyRequestException failed)
            when (failed.Response is GatewayResponse.Failed { Failure: TooLarge { IsResult: false } or QuotaExceeded } refused)
        {
            _invalid = positions.Count == 1 ? new InvalidLine(positions[0], refused.Failure.Message) : null;
            return false;
        }
    }
}
