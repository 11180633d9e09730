using Raft.Tables.Formats;
using Raft.Tables.Inspection;

namespace Raft.Commands;

/// <summary>Sends rows in batches, until the first that is refused, and counts what they did.</summary>
/// <param name="client">The servers.</param>
/// <param name="hasGroup">Whether the operator has named the group. Otherwise each row goes to its own.</param>
/// <param name="query">The query string of the requests.</param>
/// <param name="errors">Receives a line for each conflict.</param>
internal sealed class RowUpload(FailoverHttpClient client, bool hasGroup, string query, TextWriter errors)
{
    private const int MaxBatchLength = 512 * 1024;

    private readonly List<SourcedRow> _batch = [];
    private long _batchLength;
    private string? _firstGroup;

    public long Written { get; private set; }

    public long Unchanged { get; private set; }

    public long Conflicts { get; private set; }

    /// <summary>The number of rows whose request has failed, so that any of them may be written.</summary>
    public int Unknown { get; private set; }

    /// <exception cref="IOException">A row is malformed or was refused. The earlier ones were sent.</exception>
    /// <exception cref="HttpRequestException">A request failed.</exception>
    public async Task SendAsync(IEnumerable<SourcedRow> rows, Action<ProgressReport> report, CancellationToken cancellationToken)
    {
        try
        {
            foreach (var next in rows)
            {
                var isFull = _batch.Count == DataQuery.MaxLimit || _batchLength >= MaxBatchLength;
                if (_batch is [.., var last] && (isFull || last.Row.Group != next.Row.Group))
                {
                    await FlushAsync(cancellationToken);
                    report(last.Progress);
                }

                Add(next);
            }
        }
        finally
        {
            // The rows before a malformed line are written too, wherever the batches end.
            await FlushAsync(cancellationToken);
        }
    }

    private void Add(SourcedRow next)
    {
        var row = next.Row;
        _firstGroup ??= row.Group;
        if (hasGroup && row.Group is not null && row.Group != _firstGroup)
        {
            throw new IOException(
                $"{next.Source} is from group '{row.Group}', and earlier ones from '{_firstGroup}'; omit --group, or export one");
        }

        _batch.Add(next);
        _batchLength += row.Key!.Length + (row.Value?.Text.Length ?? 0) + (row.Expect?.Text.Length ?? 0);
    }

    private async Task FlushAsync(CancellationToken cancellationToken)
    {
        if (_batch.ToArray() is not [var first, ..] batch)
        {
            return;
        }

        _batch.Clear();
        _batchLength = 0;
        var group = hasGroup || first.Row.Group is null ? null : $"/groups/{Uri.EscapeDataString(first.Row.Group)}/";
        var body = DataFormat.Write(Array.ConvertAll(batch, static line => line.Row));
        Unknown = batch.Length;
        var response = await client.SendJsonAsync(HttpMethod.Post, $"{group}tables{query}", body, cancellationToken);
        if (response.FindError() is { } failure)
        {
            throw new HttpRequestException($"stopped at {first.Source}: {failure.Error}");
        }

        var result = response.Read<RowWriteReport>();
        Unknown = 0;
        Written += result.Written;
        Unchanged += result.Unchanged;
        Conflicts += result.Conflicts.Count;
        foreach (var (row, source, _) in result.Conflicts.Select(position => batch[position]))
        {
            var reason = row.Expect is { Text: "null" } ? "exists with another value" : "does not have the expected value";
            await errors.WriteLineAsync($"{source}: the row '{row.Key}' of {row.Table} {reason}, and was left as it is");
        }

        if (result.Invalid is { } invalid)
        {
            throw new IOException($"{batch[invalid.Position].Source}: {invalid.Reason}");
        }
    }
}
