using System.Globalization;
using Akka.Configuration;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Raft.Hosting;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>Sends each payment through three web processes. <c>RAFT_TEST_PAYMENTS</c> sets their number.</summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class KeyedPaymentTests(ITestOutputHelper output) : IDisposable
{
    public const string Command = "payments";

    private const int Servers = 3;

    private readonly TemporaryDirectory _directory = new();
    private readonly HttpClient _http = new();
    private readonly CancellationTokenSource _timeout = new(TimeSpan.FromMinutes(8));
    private readonly List<HostProcess> _processes = [];
    private int _retries;

    [Fact]
    public async Task Payment_sent_three_times_is_applied_once_although_leaders_and_clients_are_killed()
    {
        var count = int.Parse(Environment.GetEnvironmentVariable("RAFT_TEST_PAYMENTS") ?? "300", CultureInfo.InvariantCulture);
        var ports = HostGroup.FreePorts((2 * Servers) + 1);
        _processes.AddRange(Enumerable.Range(0, Servers + 1).Select(number => CreateProcess(number, ports)));
        _processes.ForEach(static process => process.Start());
        var receipts = new long[count];
        var kills = Math.Clamp(count / 150, 2, 6);
        var interval = (count / (kills + 1)) + 1;

        await Parallel.ForAsync(0, count, new ParallelOptions { MaxDegreeOfParallelism = 48 }, async (id, _) =>
        {
            var concurrent = Task.WhenAll(SendAsync(id, $"pay/{id}"), SendAsync(id + 1, $"pay/{id}"));
            if (id > 0 && id % interval == 0)
            {
                await RestartAsync(isLeader: id / interval % 2 == 1);
            }

            long[] results = [.. await concurrent, await SendAsync(id + 2, $"pay/{id}")];
            receipts[id] = Assert.Single(results.Distinct());
        });

        output.WriteLine($"{count} payments, {kills} kills, {_retries} requests without a result were repeated");
        Assert.Equal(Enumerable.Range(1, count).Select(static number => (long)number), receipts.Order());
        Assert.Equal(count + 1, await SendAsync(0, $"pay/{count}"));
    }

    public void Dispose()
    {
        _processes.ForEach(static process => process.Dispose());
        _http.Dispose();
        _timeout.Dispose();
        _directory.Dispose();
    }

    internal static int RunApplication(string file)
    {
        var config = ConfigurationFactory.ParseString(File.ReadAllText(file));
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Error);
        builder.Services.AddRaft(raft => raft.AddHocon(config).AddGroup<Till>(Command));
        var app = builder.Build();
        app.UseRaftProblemDetails();
        app.MapPost("/pay/{id}", static (string id, IRaftGroup till) => till.ApplyAsync(new Pay(id), idempotencyKey: id));
        app.MapPost("/leader", static async (RaftClient client) =>
            (await client.RequestAsync<LeaderInfo>(new GetLeader())).LeaderId is { IsNone: false } leader
                ? Results.Text(leader.Value[1..])
                : Results.StatusCode(StatusCodes.Status503ServiceUnavailable));
        app.Run(config.GetString("url"));
        return 0;
    }

    /// <summary>The process after the servers is only a client.</summary>
    private HostProcess CreateProcess(int number, int[] ports)
    {
        var http = new Uri($"http://127.0.0.1:{ports[Servers + number]}");
        var role = number < Servers ? $"server-id = n{number}, storage.directory = data" : "client-only = on";
        var address = number < Servers ? null : "akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }";
        var servers = ports[..Servers]
            .Select(static (port, id) => $$"""{ id = n{{id}}, address = "akka.tcp://raft@127.0.0.1:{{port}}" }""");
        return new HostProcess(new HostOptions
        {
            Id = $"n{number}",
            Assembly = "Raft.Tests.dll",
            ProgramDirectory = AppContext.BaseDirectory,
            Command = Command,
            Directory = _directory[$"{number}"],
            Http = http,
            Configuration = $$"""
                raft { {{role}}, servers = [{{string.Join(", ", servers)}}] }
                url = "{{http}}"
                {{address}}
                """,
        });
    }

    private async Task RestartAsync(bool isLeader)
    {
        var victim = _processes[isLeader ? (int)await SendAsync(0, "leader") : Servers];
        lock (_processes)
        {
            victim.Kill();
            victim.Start();
        }
    }

    /// <summary>Repeats a request to one process until it has a result, as a caller does after an unknown outcome.</summary>
    private async Task<long> SendAsync(int process, string path)
    {
        var url = new Uri(_processes[process % _processes.Count].Options.Http, path);
        while (true)
        {
            try
            {
                using var response = await _http.PostAsync(url, content: null, _timeout.Token);
                var body = await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(_timeout.Token);
                return long.Parse(body, CultureInfo.InvariantCulture);
            }
            catch (HttpRequestException failure) when ((int?)failure.StatusCode is null or 503 or 504)
            {
                lock (_processes)
                {
                    Assert.Empty(_processes.Where(static one => !one.IsRunning).Select(static one => one.Error));
                }

                Interlocked.Add(ref _retries, failure.HttpRequestError == HttpRequestError.ConnectionError ? 0 : 1);
                await Task.Delay(TimeSpan.FromMilliseconds(500), _timeout.Token);
            }
        }
    }

    internal sealed record Pay(string Id) : IRaftCommand<long>;

    internal sealed class Till : TypedStateMachine<long>
    {
        public Till() => Command<Pay, long>(_ => ++State);
    }
}
