using Raft.Benchmarks.Entities;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Orders;

/// <summary>A PostgreSQL primary that commits once one of its two standbys has flushed, and a process with its clients.</summary>
internal sealed class PostgresShopProcesses(string directory) : ShopProcesses(directory, 1)
{
    private const string Quorum = "-c synchronous_standby_names='ANY 1 (*)'";

    private readonly List<PostgresServer> _servers = [];

    public string Tuning { get; init; } = "-c shared_buffers=512MB -c max_wal_size=4GB";

    public override NodeProcess Clients => this[0];

    public override TimeSpan ProcessorTime =>
        _servers.Aggregate(base.ProcessorTime, static (sum, server) => sum + server.ProcessorTime);

    public override Task StartAsync()
    {
        for (var i = 0; i < 3; i++)
        {
            _servers.Add(new PostgresServer(DirectoryOf(i), $"{Quorum} {Tuning}", primary: _servers.FirstOrDefault()));
        }

        StartAll();
        return Task.CompletedTask;
    }

    protected override void OnKilled() => _servers.ForEach(static server => server.Dispose());

    protected override string[] CommandOf(int index) =>
        ["env", .. RuntimeSettings, BenchmarkExecutable, $"postgres-{Workload}-node", _servers[0].ConnectionString];
}
