using Npgsql;

namespace Raft.Benchmarks.Tpcc;

/// <summary>The clients of PostgreSQL: prepared calls of stored functions at READ COMMITTED, and binary COPY to load.</summary>
internal sealed class PostgresTpccNode(NpgsqlDataSource database) : TpccNode
{
    public static async Task<int> RunAsync(string connectionString)
    {
        await using var database = NpgsqlDataSource.Create(
            $"{connectionString};Max Auto Prepare=16;No Reset On Close=true;Command Timeout=120");
        await new PostgresTpccNode(database).ServeAsync();
        return 0;
    }

    protected override async Task<double> PopulateAsync()
    {
        await ExecuteAsync(PostgresSchema.Script);
        var seconds = await base.PopulateAsync();
        await ExecuteAsync("vacuum analyze");
        var standbys = await ExecuteAsync("select count(*) from pg_stat_replication where sync_state = 'quorum'");
        return standbys is 2L ? seconds : throw new InvalidOperationException($"the quorum has {standbys} standbys instead of 2");
    }

    protected override async Task<decimal> SendAsync(object request)
    {
        if (request is Populate batch)
        {
            return await CopyAsync(batch);
        }

        var arguments = request is SumUndelivered ? [] : ValuesOf(request);
        var placeholders = string.Join(", ", Enumerable.Range(1, arguments.Length).Select(static number => $"${number}"));
        return (decimal)(await ExecuteAsync($"select {request.GetType().Name}({placeholders})", arguments))!;
    }

    protected override bool IsMissingRow(Exception failure) =>
        failure is PostgresException { SqlState: PostgresErrorCodes.NoDataFound };

    private static object?[] ValuesOf(object source) =>
        Array.ConvertAll(source.GetType().GetProperties(), property => ToColumn(property.GetValue(source)));

    private static object? ToColumn(object? value) => value is Address ? string.Join(' ', ValuesOf(value)) : value;

    private static string TableOf(object row) => row switch
    {
        Order => "orders",
        OrderLine => "order_line",
        bool => "new_order",
        _ => row.GetType().Name,
    };

    private async Task<decimal> CopyAsync(Populate batch)
    {
        var copied = 0m;
        await using var connection = await database.OpenConnectionAsync();
        foreach (var table in new Population(batch).CreateRows().GroupBy(static one => TableOf(one.Row)))
        {
            await using var importer = await connection.BeginBinaryImportAsync($"copy {table.Key} from stdin (format binary)");
            foreach (var (key, row) in table)
            {
                // These rows repeat two parts of their key, because our indexes see only the row.
                var repeated = row is Customer or Order ? 2 : 0;
                await importer.WriteRowAsync(CancellationToken.None, [.. key, .. ValuesOf(row).AsSpan(repeated)]);
            }

            copied += await importer.CompleteAsync();
        }

        return copied;
    }

    private async Task<object?> ExecuteAsync(string statement, params object?[] parameters)
    {
        await using var command = database.CreateCommand(statement);
        Array.ForEach(parameters, parameter => command.Parameters.AddWithValue(parameter!));
        return await command.ExecuteScalarAsync();
    }
}
