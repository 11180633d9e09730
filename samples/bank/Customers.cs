using System.Net.Http.Json;

namespace ShardedBank;

/// <summary>
/// Simulates customers who pay one another, track their expected balances, and compare them with the bank's statements.
/// </summary>
public sealed class Customers(IReadOnlyList<Branch> branches, int accounts, CancellationToken giveUp) : IDisposable
{
    public const long FirstDeposit = 1000;

    private readonly HttpClient _http = new() { Timeout = TimeSpan.FromSeconds(5) };
    private readonly ParallelOptions _together = new() { MaxDegreeOfParallelism = 16 };

    // Each run uses new account names, so data from earlier runs does not interfere.
    private readonly string _run = Guid.NewGuid().ToString("N")[..6];
    private readonly long[] _books = new long[accounts];
    private int _booked;

    /// <summary>The number of transfers that the bank has acknowledged.</summary>
    public int Booked => Volatile.Read(ref _booked);

    public Task OpenAsync() => Parallel.ForAsync(0, accounts, _together, async (account, _) =>
    {
        await SendAsync<Receipt>("deposits", new Deposit("first", NameOf(account), FirstDeposit));
        _books[account] = FirstDeposit;
    });

    /// <summary>Sends transfers until cancelled, and completes when every transfer has its receipt.</summary>
    public Task PayAsync(CancellationToken stop) => Parallel.ForAsync(0, 16, _together, async (_, _) =>
    {
        while (!stop.IsCancellationRequested)
        {
            var (from, amount) = (Random.Shared.Next(accounts), Random.Shared.Next(1, 300));
            var to = (from + Random.Shared.Next(1, accounts)) % accounts;
            var transfer = new Transfer(Guid.NewGuid().ToString("N"), NameOf(from), NameOf(to), amount);
            if ((await SendAsync<Receipt>("transfers", transfer)).IsBooked)
            {
                Interlocked.Add(ref _books[from], -amount);
                Interlocked.Add(ref _books[to], amount);
                Interlocked.Increment(ref _booked);
            }
        }
    });

    /// <summary>
    /// Waits until no transfer is open. Returns the sum of the balances, and the accounts whose balance is not the expected
    /// one.
    /// </summary>
    public async Task<(long Sum, string[] Wrong)> CheckAsync()
    {
        await Parallel.ForAsync(0, accounts, _together, async (account, _) =>
        {
            while ((await StatementAsync(account)).OpenTransfers > 0)
            {
                await Task.Delay(100, giveUp);
            }
        });

        var balances = new long[accounts];
        await Parallel.ForAsync(
            0, accounts, _together, async (account, _) => balances[account] = (await StatementAsync(account)).Balance);
        var wrong = Enumerable.Range(0, accounts)
            .Where(account => balances[account] != _books[account])
            .Select(account => $"{NameOf(account)} has {balances[account]}, and its receipts say {_books[account]}");
        return (balances.Sum(), [.. wrong]);
    }

    public void Dispose() => _http.Dispose();

    private string NameOf(int account) => $"{_run}-{account}";

    private Task<Statement> StatementAsync(int account) => SendAsync<Statement>($"accounts/{NameOf(account)}", null);

    /// <summary>Sends a request to a random branch, and retries until one responds successfully.</summary>
    private async Task<T> SendAsync<T>(string path, object? command)
    {
        while (true)
        {
            var address = new Uri(branches[Random.Shared.Next(branches.Count)].Http, path);
            try
            {
                using var response = await (command is null
                    ? _http.GetAsync(address, giveUp)
                    : _http.PostAsJsonAsync(address, command, giveUp));
                return (await response.EnsureSuccessStatusCode().Content.ReadFromJsonAsync<T>(giveUp))!;
            }
            catch (Exception failure) when (
                failure is HttpRequestException or TaskCanceledException or System.Net.Sockets.SocketException)
            {
                await Task.Delay(200, giveUp);
            }
        }
    }
}
