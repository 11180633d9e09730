using Raft.Benchmarks.Coordination;
using Raft.Benchmarks.Entities;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Lifecycle;

/// <summary>Measures pauses, starts and memory with default settings, in alternating turns with another build.</summary>
internal static class LifecycleCommand
{
    private static readonly string[] Names =
    [
        "kill", "stop", "freeze", "client", "records", "entities", "memory", "growth", "bulk", "entity-backup", "restore-log",
        "restore-state", "restart-all", "http-lock", "get-all", "keys", "lock",
    ];

    public static Task<int> RunAsync(string[] arguments) => Experiments.RunAsync("lifecycle", arguments, Names, 20, Create);

    private static IExperiment Create(string name, string build, string directory, CommandOptions options)
    {
        var host = Experiments.HostOf(build);
        return name switch
        {
            "kill" => new HostFailover(new HttpHosts(directory, host), static leader => leader.Kill()),
            "stop" => new HostFailover(new HttpHosts(directory, host), static leader => leader.Terminate()),
            "freeze" => new HostFailover(new HttpHosts(directory, host), static leader => leader.Freeze()),
            "restart-all" => new FullRestart(new HttpHosts(directory, host)),
            "http-lock" => new HttpLocks(directory, host),
            "get-all" => new DictionaryCalls(directory, Experiments.BenchmarksOf(build), ("get-all", 1), ("get-all", 64)),
            "keys" => new DictionaryCalls(
                directory, Experiments.BenchmarksOf(build), ("set", 1), ("set", 64), ("set-expiring", 64), ("get", 64)),
            "lock" => new LockTurns(new CoordinationProcesses(directory, usesRedis: false, Experiments.BenchmarksOf(build))),
            "memory" or "growth" => new HostMemory(directory, host, isLarge: name == "growth"),
            "bulk" => new StateTransfers(directory, host, options.Bytes("size", 512L << 20)),
            "entity-backup" => new EntityBackup(directory, Experiments.BenchmarksOf(build), options.Bytes("size", 2L << 30)),
            "restore-log" => new ArchiveRestore(directory, host, stateBytes: 0, (int)options.Number("segments", 1200)),
            "restore-state" => new ArchiveRestore(directory, host, options.Bytes("size", 256L << 20), segments: 0),
            _ => new NodeFailover(name, directory, Experiments.BenchmarksOf(build)),
        };
    }
}
