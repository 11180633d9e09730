using System.Text.Json;
using Npgsql;

namespace Raft.Benchmarks.Orders;

/// <summary>The clients of PostgreSQL, in its best case: a payment is one prepared statement.</summary>
internal sealed class PostgresShopNode(NpgsqlDataSource database) : ShopNode
{
    // The free space in each page lets PostgreSQL update a row without touching the primary key's index.
    private const string Schema = """
        create table customers (id bigint primary key, email text, paid numeric default 0) with (fillfactor = 90);
        create table orders (id bigint primary key, customer bigint, paid numeric default 0, payments bigint default 0, json text)
            with (fillfactor = 90)
        """;

    private const string Insertion = """
        with placed as (
            insert into orders (id, customer, json) select id, id / $3, json from unnest($1, $2) as batch (id, json)
            returning customer)
        insert into customers (id, email) select distinct customer, format('customer%s@example.com', customer) from placed
        """;

    private const string Payment = """
        with booked as (update orders set payments = payments + 1, paid = paid + $2 where id = $1 returning payments, customer)
        update customers set paid = paid + $2 from booked where id = booked.customer returning booked.payments
        """;

    public static async Task<int> RunAsync(string connectionString)
    {
        await using var database = NpgsqlDataSource.Create($"{connectionString};Max Auto Prepare=8;No Reset On Close=true");
        await new PostgresShopNode(database).ServeAsync();
        return 0;
    }

    protected override async Task<long> FillAsync(long orders)
    {
        await ExecuteAsync(Schema);
        await base.FillAsync(orders);

        // Otherwise autovacuum would do this during a turn.
        await ExecuteAsync("vacuum analyze");
        var standbys = await ExecuteAsync("select count(*) from pg_stat_replication where sync_state = 'quorum'");
        return standbys is 2L ? orders : throw new InvalidOperationException($"the quorum has {standbys} standbys instead of 2");
    }

    protected override Task PlaceAsync(PlaceOrders place)
    {
        long[] ids = [.. Enumerable.Range(0, place.Count).Select(offset => place.First + offset)];
        var rows = Array.ConvertAll(ids, static id => JsonSerializer.Serialize(Order.Sample(id)));
        return ExecuteAsync(Insertion, ids, rows, Order.PerCustomer);
    }

    protected override Task PayAsync(Pay payment) => ExecuteAsync(Payment, payment.Order, payment.Amount);

    protected override async Task<long> CountOrdersAsync() => (long)(await ExecuteAsync("select count(*) from orders"))!;

    protected override Task<decimal> SumAsync(SumOrders range) => SumAsync("orders", range.First, range.End);

    protected override Task<decimal> SumAsync(SumCustomers range) => SumAsync("customers", range.First, range.End);

    private async Task<decimal> SumAsync(string table, long first, long end) =>
        (decimal)(await ExecuteAsync($"select sum(paid) from {table} where id >= $1 and id < $2", first, end))!;

    private async Task<object?> ExecuteAsync(string statement, params object[] parameters)
    {
        await using var command = database.CreateCommand(statement);
        foreach (var parameter in parameters)
        {
            command.Parameters.AddWithValue(parameter);
        }

        return await command.ExecuteScalarAsync();
    }
}
