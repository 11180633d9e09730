using System.ComponentModel;
using System.Diagnostics;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Coordination;

/// <summary>Three instances of a service: with their own Raft servers, or with one Redis that flushes every write.</summary>
internal sealed class CoordinationProcesses : ProcessGroup
{
    private readonly Process? _redis;
    private readonly string _executable;

    public CoordinationProcesses(string directory, bool usesRedis, string? executable = null)
        : base(directory, servers: 3)
    {
        _executable = executable ?? BenchmarkExecutable;
        string[] arguments =
        [
            "--bind", "127.0.0.1", "--port", $"{Ports[0]}", "--dir", Root, "--logfile", "redis.log", "--save", string.Empty,
            "--appendonly", "yes", "--appendfsync", "always",
        ];
        try
        {
            _redis = usesRedis ? Process.Start("redis-server", arguments) : null;
        }
        catch (Win32Exception failure)
        {
            Dispose();
            throw new UsageException($"failed to start redis-server; install it, as with apt: {failure.Message}");
        }
    }

    protected override string[] CommandOf(int index) => _redis is not null
        ? [_executable, "redis-node", $"127.0.0.1:{Ports[0]}"]
        :
        [
            _executable,
            "coordination-node",
            $"Raft:ServerId=n{index + 1}",
            $"Raft:Servers={string.Join(',', Ports.Select(static (port, i) => $"n{i + 1}@127.0.0.1:{port}"))}",
            $"Raft:Storage:Directory={DirectoryOf(index)}",
            "Raft:AutoInit=true",
            "Raft:Hocon=akka.stdout-loglevel = OFF",
        ];

    protected override void OnKilled()
    {
        _redis?.Kill();
        _redis?.WaitForExit();
        _redis?.Dispose();
    }
}
