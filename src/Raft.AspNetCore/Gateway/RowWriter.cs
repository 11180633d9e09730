using System.Collections.Concurrent;
using System.Text.Json;
using Raft.Messages;
using Raft.Partitions;
using Raft.Tables.Formats;
using Raft.Tables.Inspection;

namespace Raft.AspNetCore.Gateway;

/// <summary>Writes the lines of one request: those of a slot in order, and several slots at once.</summary>
internal sealed class RowWriter(DataGroup target, RowLine[] lines, RowEditOptions options)
{
    private const int MaxSlotsInFlight = 16;

    // The application's commands wait for each transaction.
    private const int MaxEditsPerCommand = 250;

    private readonly List<RowEdit> _edits = [];
    private readonly RowEditOutcome?[] _outcomes = new RowEditOutcome?[lines.Length];
    private readonly ConcurrentBag<InvalidLine> _invalid = [];

    /// <exception cref="IncompleteChangeException">A command failed for another reason than its lines.</exception>
    public async Task<RowWriteReport> WriteAsync(CancellationToken cancellationToken)
    {
        try
        {
            Array.ForEach(lines, line => _edits.Add(ToEdit(line)));
        }
        catch (Exception invalid) when (invalid is JsonException or InvalidOperationException)
        {
            _invalid.Add(new InvalidLine(_edits.Count, invalid.Message));
        }

        var slots = Enumerable.Range(0, _edits.Count).GroupBy(position => lines[position].Slot ?? 0);
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = MaxSlotsInFlight, CancellationToken = cancellationToken };
        await Parallel.ForEachAsync(slots, parallel, async (slot, token) =>
            await TryWriteAllAsync(target.ClientOf(slot.Key), slot.Chunk(MaxEditsPerCommand), token));
        return new RowWriteReport(
            _outcomes.Count(static outcome => outcome == RowEditOutcome.Written),
            _outcomes.Count(static outcome => outcome == RowEditOutcome.Unchanged),
            [.. Enumerable.Range(0, lines.Length).Where(position => _outcomes[position] == RowEditOutcome.Conflict)],
            _invalid.MinBy(static line => line.Position));
    }

    // The partition key is not stored, so the slot cannot be derived. Rows of different slots may have the same key.
    private RowEdit ToEdit(RowLine? line) => line switch
    {
        null => throw new JsonException("it is null"),
        { Slot: not null } when target.SlotCount == 1 =>
            throw new JsonException($"it has a slot, but group '{target.Name}' is not partitioned; remove the slot"),
        _ when target.SlotCount > 1 && !Slots.Exists(line.Slot ?? -1) =>
            throw new JsonException($"group '{target.Name}' is partitioned; give the row's slot, from 0 to {Slots.Count - 1}"),
        _ => line.ToEdit(),
    };

    private async Task<bool> TryWriteAllAsync(RaftClient client, IEnumerable<int[]> batches, CancellationToken cancellationToken)
    {
        foreach (var batch in batches)
        {
            if (!await TryWriteAsync(client, batch, cancellationToken))
            {
                return false;
            }
        }

        return true;
    }

    private async Task<bool> TryWriteAsync(RaftClient client, int[] positions, CancellationToken cancellationToken)
    {
        try
        {
            var command = RowEditFormat.Write(Array.ConvertAll(positions, position => _edits[position]), options);
            var applied = await client.ApplyAsync(command, timeout: null, cancellationToken);
            foreach (var (position, outcome) in positions.Zip(DataFormat.BytesOf(applied.Result).ToArray()))
            {
                _outcomes[position] = (RowEditOutcome)outcome;
            }

            return true;
        }
        catch (RaftRequestException failed)
            when (failed is { Outcome: RaftOutcome.NotDone, Failure: InvalidRequest or TooLarge or CommandFailed })
        {
            return await TryWriteHalvesAsync(client, positions, failed.Failure, cancellationToken);
        }
        catch (RaftRequestException failed)
        {
            throw new IncompleteChangeException(target.Name, failed);
        }
    }

    /// <summary>Halving a refused batch finds its bad line, and also a size that fits the leader's limits.</summary>
    private async Task<bool> TryWriteHalvesAsync(
        RaftClient client, int[] positions, RaftFailure failure, CancellationToken cancellationToken)
    {
        var duplicate = (failure as CommandFailed)?.Reason;
        if (positions is [var only])
        {
            var remedy = failure is CommandFailed { ExceptionType: "System.Data.ConstraintException" }
                ? ". If a later line frees the value, move that line up; if rows swap values, import only their lines first"
                : null;
            _invalid.Add(new InvalidLine(only, (duplicate ?? failure.Message) + remedy));
            return false;
        }

        var half = (positions.Length + 1) / 2;
        var isWritten = await TryWriteAllAsync(client, positions.Chunk(half), cancellationToken);

        // In a dry run, the second half has not seen the rows of the first.
        if (isWritten && duplicate is not null && options.HasFlag(RowEditOptions.DryRun))
        {
            _invalid.Add(new InvalidLine(positions[half], $"with this line or a later one, {duplicate}"));
            return false;
        }

        return isWritten;
    }
}
