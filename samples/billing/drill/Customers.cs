using System.Collections.Concurrent;
using System.Diagnostics;
using System.Net;
using System.Net.Http.Json;

namespace Samples.Billing.Drill;

/// <summary>The parts of an invoice that must never change.</summary>
internal sealed record Invoice(long Number, decimal Total, DateTimeOffset Issued, DateTimeOffset? Due);

/// <summary>
/// Orders without a break, and remembers each invoice. Any response that is not the expected one ends the drill.
/// </summary>
internal sealed class Customers(Servers servers, Guid customer)
{
    private readonly ConcurrentDictionary<long, (Invoice Invoice, long OrderedAt)> _invoices = new();
    private Task[] _workers = [];
    private volatile bool _isStopping;
    private int _mistakes;
    private HashSet<long> _restored = [];
    private long _restoredAt;

    public HashSet<long> Acknowledged => [.. _invoices.Keys];

    public static async Task<Customers> StartAsync(Servers servers)
    {
        var registered = await servers.SendAsync(HttpMethod.Post, "/customers", new { Name = "Ann", Email = "ann@example.com" });
        var customers = new Customers(servers, await ReadAsync<Guid>(registered));
        customers._workers = [.. Enumerable.Range(0, 4).Select(_ => customers.WorkAsync())];
        return customers;
    }

    /// <summary>Returns the invoice, or null if the handler has thrown.</summary>
    public async Task<Invoice?> OrderAsync(int quantity)
    {
        var orderedAt = Stopwatch.GetTimestamp();
        var lines = new[] { new { Text = "tea", Price = 100, Quantity = quantity } };
        var response = await servers.SendAsync(HttpMethod.Post, $"/customers/{customer}/orders/{Guid.NewGuid()}", lines);
        if (response.StatusCode == HttpStatusCode.UnprocessableEntity)
        {
            return null;
        }

        var invoice = await ReadAsync<Invoice>(response);
        return _invoices.TryAdd(invoice.Number, (invoice, orderedAt))
            ? invoice
            : throw new InvalidOperationException($"The number of {invoice} was issued twice.");
    }

    /// <summary>Returns false if the handler has thrown.</summary>
    public async Task<bool> VoidAsync(long number)
    {
        var response = await servers.SendAsync(HttpMethod.Post, $"/invoices/{number}/void");
        var hasThrown = !response.IsSuccessStatusCode && (await response.Content.ReadAsStringAsync()).Contains("CommandFailed");
        return !hasThrown && (await ReadAsync<Invoice>(response)).Number == number;
    }

    /// <summary>After a restore, expects only these invoices, and those that are ordered from now on.</summary>
    public void ExpectOnly(HashSet<long> restored)
    {
        _restored = restored;
        _restoredAt = Stopwatch.GetTimestamp();
    }

    public Task AwaitProgressAsync()
    {
        var goal = _invoices.Count + 100;
        return Servers.AwaitAsync("more invoices", async () =>
        {
            await Task.WhenAll(_workers.Where(worker => worker.IsFaulted));
            return _invoices.Count >= goal;
        });
    }

    public async Task VerifyAsync(bool hasDueDates)
    {
        var expected =
            _invoices.Values.Where(order => order.OrderedAt > _restoredAt || _restored.Contains(order.Invoice.Number)).ToList();
        var stored = await ListAsync();
        foreach (var (invoice, _) in expected)
        {
            var found = stored.GetValueOrDefault(invoice.Number);
            if (found != (hasDueDates ? invoice : invoice with { Due = null }))
            {
                throw new InvalidOperationException($"{invoice} has become '{found}'.");
            }
        }
    }

    public async Task<string> StopAsync()
    {
        _isStopping = true;
        await Task.WhenAll(_workers);
        return $"{_invoices.Count} invoices were issued, and none changed. {_mistakes} requests threw, and no other failed.";
    }

    private static async Task<T> ReadAsync<T>(HttpResponseMessage response) => response.IsSuccessStatusCode
        ? (await response.Content.ReadFromJsonAsync<T>())!
        : throw new InvalidOperationException($"A request failed: {await response.Content.ReadAsStringAsync()}");

    private async Task<Dictionary<long, Invoice>> ListAsync()
    {
        var stored = new Dictionary<long, Invoice>();
        for (var cursor = ""; cursor is not null;)
        {
            var response = await servers.SendAsync(HttpMethod.Get, $"/customers/{customer}/invoices?cursor={cursor}");
            var page = await ReadAsync<InvoiceList>(response);
            page.Invoices.ForEach(invoice => stored.Add(invoice.Number, invoice));
            cursor = page.Next;
        }

        return stored;
    }

    private async Task WorkAsync()
    {
        for (var request = 1; !_isStopping; request++)
        {
            var isMistake = request % 10 == 0;
            var hasThrown = isMistake ? !await VoidAsync(number: 7) : await OrderAsync(quantity: request % 10) is null;
            if (hasThrown != isMistake)
            {
                throw new InvalidOperationException(isMistake ? "An unknown invoice was voided." : "A valid order failed.");
            }

            Interlocked.Add(ref _mistakes, isMistake ? 1 : 0);
            await Task.Delay(20);
        }
    }

    private sealed record InvoiceList(List<Invoice> Invoices, string? Next);
}
