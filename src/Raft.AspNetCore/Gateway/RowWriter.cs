using System.Text.Json;
using Raft.Messages;
using Raft.Tables.Formats;
using Raft.Tables.Inspection;

namespace Raft.AspNetCore.Gateway;

/// <summary>Writes the lines of one request in order, and stops at the first invalid one.</summary>
internal sealed class RowWriter(DataGroup target, RowLine?[] lines, RowEditOptions options)
{
    // The application's commands wait for each transaction.
    private const int MaxEditsPerCommand = 250;

    private readonly List<RowEdit> _edits = [];
    private readonly RowEditOutcome?[] _outcomes = new RowEditOutcome?[lines.Length];
    private InvalidLine? _invalid;

    /// <exception cref="IncompleteChangeException">A command failed for another reason than its lines.</exception>
    public async Task<RowWriteReport> WriteAsync(CancellationToken cancellationToken)
    {
        try
        {
            Array.ForEach(lines, line => _edits.Add(line?.ToEdit() ?? throw new JsonException("it is null")));
        }
        catch (Exception invalid) when (invalid is JsonException or InvalidOperationException)
        {
            _invalid = new InvalidLine(_edits.Count, invalid.Message);
        }

        // The lines before a malformed one are written too. If one of them is refused, that one is reported instead.
        await TryWriteAllAsync(Enumerable.Range(0, _edits.Count).Chunk(MaxEditsPerCommand), cancellationToken);
        return new RowWriteReport(
            _outcomes.Count(static outcome => outcome == RowEditOutcome.Written),
            _outcomes.Count(static outcome => outcome == RowEditOutcome.Unchanged),
            [.. Enumerable.Range(0, lines.Length).Where(position => _outcomes[position] == RowEditOutcome.Conflict)],
            _invalid);
    }

    private async Task<bool> TryWriteAllAsync(IEnumerable<int[]> batches, CancellationToken cancellationToken)
    {
        foreach (var batch in batches)
        {
            if (!await TryWriteAsync(batch, cancellationToken))
            {
                return false;
            }
        }

        return true;
    }

    private async Task<bool> TryWriteAsync(int[] positions, CancellationToken cancellationToken)
    {
        try
        {
            var command = RowEditFormat.Write(Array.ConvertAll(positions, position => _edits[position]), options);
            var request = new Apply(command);
            var applied = await target.Client.ApplyWithPolicyAsync(request, OverloadPolicy.Overtake, cancellationToken);
            foreach (var (position, outcome) in positions.Zip(DataFormat.BytesOf(applied.Result).ToArray()))
            {
                _outcomes[position] = (RowEditOutcome)outcome;
            }

            return true;
        }
        catch (RaftRequestException failed)
            when (failed is { Outcome: RaftOutcome.NotDone, Failure: InvalidRequest or TooLarge or CommandFailed })
        {
            return await TryWriteHalvesAsync(positions, failed.Failure, cancellationToken);
        }
        catch (RaftRequestException failed)
        {
            throw new IncompleteChangeException(target.Name, failed);
        }
    }

    /// <summary>Halving a refused batch finds its bad line, and also a size that fits the leader's limits.</summary>
    private async Task<bool> TryWriteHalvesAsync(int[] positions, RaftFailure failure, CancellationToken cancellationToken)
    {
        var duplicate = (failure as CommandFailed)?.Reason;
        if (positions is [var only])
        {
            var remedy = failure is CommandFailed { ExceptionType: "System.Data.ConstraintException" }
                ? ". If a later line frees the value, move that line up; if rows swap values, import only their lines first"
                : null;
            _invalid = new InvalidLine(only, (duplicate ?? failure.Message) + remedy);
            return false;
        }

        var half = (positions.Length + 1) / 2;
        var isWritten = await TryWriteAllAsync(positions.Chunk(half), cancellationToken);

        // In a dry run, the second half has not seen the rows of the first.
        if (isWritten && duplicate is not null && options.HasFlag(RowEditOptions.DryRun))
        {
            _invalid = new InvalidLine(positions[half], $"with this line or a later one, {duplicate}");
            return false;
        }

        return isWritten;
    }
}
