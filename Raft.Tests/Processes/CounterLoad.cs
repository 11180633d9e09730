using System.Globalization;
using System.Text.Json;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>
/// A load of clients with sessions that increment counters. Each client reads a counter, writes the value plus one
/// conditionally on the version it read, and retries that write on any host until it knows the outcome. A lost or duplicated
/// write would show in the sum.
/// </summary>
internal sealed class CounterLoad : IAsyncDisposable
{
    private const int Counters = 8;

    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(2);

    private readonly HostClient[] _hosts;
    private readonly CancellationTokenSource _stop = new();
    private readonly Task[] _running;
    private int _increments;
    private int _retries;

    public CounterLoad(IReadOnlyList<HostProcess> hosts, int clients)
    {
        _hosts = [.. hosts.Select(static host => host.NewClient(RequestTimeout))];
        _running = [.. Enumerable.Range(0, clients).Select(
            number => Task.Run(() => RunAsync(new Random(TestSeed.Value + number))))];
    }

    /// <summary>The number of acknowledged increments.</summary>
    public int Increments => Volatile.Read(ref _increments);

    /// <summary>The number of times that a write was retried because its outcome was unknown.</summary>
    public int Retries => Volatile.Read(ref _retries);

    /// <summary>Stops issuing new writes, and waits until every client knows the outcome of its last write.</summary>
    public async Task FinishAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_running).WaitAsync(TimeSpan.FromSeconds(120));
    }

    /// <summary>Returns the sum of the counters, using linearizable reads on one host.</summary>
    public static async Task<int> SumAsync(HostProcess host)
    {
        var sum = 0;
        for (var counter = 0; counter < Counters; counter++)
        {
            var read = await host.Client.GetAsync(Key(counter));
            Assert.Equal(KnownOutcome.Done, read.Outcome);
            sum += Value(read);
        }

        return sum;
    }

    public async ValueTask DisposeAsync()
    {
        await _stop.CancelAsync();
        await Task.WhenAll(_running);
        Array.ForEach(_hosts, static host => host.Dispose());
        _stop.Dispose();
    }

    private static string Key(int counter) => $"counter-{counter}";

    private static int Value(HostResponse read) => read.Status == 200 ? int.Parse(read.Text, CultureInfo.InvariantCulture) : 0;

    private HostClient RandomHost(Random random) => _hosts[random.Next(_hosts.Length)];

    private async Task RunAsync(Random random)
    {
        if (await OpenSessionAsync(random) is not { } session)
        {
            return;
        }

        for (var sequence = 1L; !_stop.IsCancellationRequested; sequence++)
        {
            var key = Key(random.Next(Counters));
            var read = await RandomHost(random).GetAsync(key);
            if (read.Outcome == KnownOutcome.Done)
            {
                await IncrementAsync(random, key, read, (session, sequence));
            }
            else
            {
                await Task.Delay(RetryDelay);
            }
        }
    }

    private async Task<long?> OpenSessionAsync(Random random)
    {
        while (!_stop.IsCancellationRequested)
        {
            var response = await RandomHost(random).AdministerAsync(HttpMethod.Post, "/sessions");
            if (response.Status == 201)
            {
                using var document = JsonDocument.Parse(response.Text);
                return document.RootElement.GetProperty("session").GetInt64();
            }

            await Task.Delay(RetryDelay);
        }

        return null;
    }

    private async Task IncrementAsync(Random random, string key, HostResponse read, (long Id, long Sequence) session)
    {
        var value = (Value(read) + 1).ToString(CultureInfo.InvariantCulture);
        while (true)
        {
            var response = await RandomHost(random).PutAsync(key, value, read.Index, session);
            switch (response.Status)
            {
                case 200:
                    Interlocked.Increment(ref _increments);
                    return;
                case 412:
                    // Another client updated the counter first.
                    return;
                default:
                    Interlocked.Increment(ref _retries);
                    await Task.Delay(RetryDelay);
                    break;
            }
        }
    }
}
