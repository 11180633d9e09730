using System.Diagnostics;
using System.Security.Cryptography;
using Raft.Actors.Storage.Files;
using Raft.Benchmarks.ColdStart;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Lifecycle;

/// <summary>
/// Restores a lost cluster's archive from a <see cref="SlowBucket"/> into three new hosts. The yardstick is a download of each
/// needed object, 32 at a time, and three synced copies of them on this disk.
/// </summary>
/// <param name="directory">The directory for the archive and the servers.</param>
/// <param name="executable">The host.</param>
/// <param name="stateBytes">The size of the state in the base.</param>
/// <param name="segments">The number of segments after the base. Writing ten takes a second.</param>
internal sealed class ArchiveRestore(string directory, string executable, long stateBytes, int segments) : IExperiment
{
    private const int ValueBytes = 64 << 10;
    private const int YardstickRequests = 32;

    private string Store => Path.Combine(directory, "store");

    public async Task<(string, double)[]> RunAsync()
    {
        if (!Directory.Exists(Store))
        {
            await WriteArchiveAsync();
        }

        await using var bucket = await SlowBucket.StartAsync(Store);
        var yardstick = await MeasureYardstickAsync(bucket);
        using var hosts = CreateHosts($"raft.backup {{ url = {HoconText.Quote(bucket.StoreUrl)}, encryption-key = none }}");
        hosts.Launch();
        await HttpHosts.UntilAsync(() => hosts.IsWaitingAsync(0));
        string[] restore = ["archive", "restore", "--latest", "--url", hosts.UrlOf(await hosts.FindLeaderAsync(), "")];

        var clock = Stopwatch.StartNew();
        ProcessGroup.RunCommand(executable, restore, expectedExitCode: 1);
        var preview = clock.Elapsed;
        clock.Restart();
        ProcessGroup.RunCommand(executable, [.. restore, "--yes"]);
        await HttpHosts.UntilAsync(() => hosts.TrySendAsync(0, "kv/last", null));
        var restored = clock.Elapsed;
        return
        [
            ("yardstick, ms", yardstick.TotalMilliseconds),
            ("preview, ms", preview.TotalMilliseconds),
            ("restore, ms", restored.TotalMilliseconds),
            ("restore, % of the yardstick", 100 * restored / yardstick),
            ("peak resident MiB", hosts.Group.Running.Max(static host => host.PeakWorkingSet) >> 20),
        ];
    }

    public void Dispose()
    {
        if (Directory.Exists(directory))
        {
            Directory.Delete(directory, recursive: true);
        }
    }

    // Each value differs, or the base would be compressed to a fraction.
    private static byte[] NewValue() => RandomNumberGenerator.GetBytes(ValueBytes);

    private HttpHosts CreateHosts(string settings) =>
        new(new HostGroup(Path.Combine(directory, "servers"), HostGroup.CommandOfHost(executable)) { Settings = settings });

    private async Task WriteArchiveAsync()
    {
        using var hosts = CreateHosts($"raft.backup {{ url = {HoconText.Quote(Store)}, archive-interval = 100ms }}");
        await hosts.StartAsync();
        var leader = await hosts.FindLeaderAsync();
        await hosts.RequireAsync(leader, "quota?size=2GiB");
        await Parallel.ForAsync(0, stateBytes / ValueBytes, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (key, _) =>
            await HttpHosts.UntilAsync(() => hosts.TrySendAsync(leader, $"kv/k{key}", NewValue())));
        await hosts.RequireAsync(leader, "kv/last");
        await hosts.PostAsync(leader, "archive/base");
        for (var key = 0; FindNeededFiles().Count <= segments; key++)
        {
            await hosts.RequireAsync(leader, $"kv/small{key}");
            await Task.Delay(20);
        }
    }

    /// <summary>Returns the newest base, and the segments after it. A name begins with an index.</summary>
    private List<string> FindNeededFiles()
    {
        var newest = Directory.GetFiles(Store, "*.base", SearchOption.AllDirectories).Max(StringComparer.Ordinal)!;
        var log = Directory.GetFiles(Store, "*.log", SearchOption.AllDirectories);
        return [newest, .. log.Where(file => string.CompareOrdinal(Path.GetFileName(file), Path.GetFileName(newest)) > 0)];
    }

    private async Task<TimeSpan> MeasureYardstickAsync(SlowBucket bucket)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false, MaxConnectionsPerServer = YardstickRequests });
        var files = FindNeededFiles();
        var clock = Stopwatch.StartNew();
        var objects = await Task.WhenAll(files.Select(file => http.GetByteArrayAsync(bucket.UrlOf(file))));
        Parallel.For(0, 3, copy =>
        {
            using var file = File.Create(Path.Combine(directory, $"copy-{copy}"));
            Array.ForEach(objects, bytes => file.Write(bytes));
            file.Flush();
            DurableFile.Sync(file.SafeFileHandle, file.Name);
        });
        var elapsed = clock.Elapsed;
        Array.ForEach(Directory.GetFiles(directory, "copy-*"), File.Delete);
        return elapsed;
    }
}
