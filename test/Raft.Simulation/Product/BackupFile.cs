using Raft.Backups;

namespace Raft.Simulation.Product;

/// <summary>A backup that the operator has written, and what the model has read in it.</summary>
internal sealed class BackupFile(byte[] bytes, IReadOnlyList<Service> services)
{
    public byte[] Bytes => bytes;

    public IReadOnlyList<Service> Services => services;

    public Dictionary<KeyHistory, long[]> Lists { get; } = [];

    /// <summary>The faults whose states are in the backup.</summary>
    public List<Divergence> Divergences { get; } = [];

    public bool IsConfirmed { get; private set; } = true;

    /// <summary>The index of the last group's state.</summary>
    public long Index { get; private set; }

    /// <summary>Reads the backup that a replay of one service's log archive has written, without judging it.</summary>
    public static async Task<BackupFile> ReadAsync(byte[] bytes, Service service, BackupManifest manifest)
    {
        var backup = new BackupFile(bytes, [service]) { Index = manifest.Groups[0].Part.Index };
        var blocks = await new BackupReader(new MemoryStream(bytes)).BlocksOfAsync(manifest.Groups[0].Part, default)
            .Select(static block => block.ToArray()).ToListAsync();
        service.Keys.ForEach(key => backup.Lists[key] = service.Read(key, blocks, backup));
        return backup;
    }

    /// <summary>Writes a backup, and judges its contents like the result of a read.</summary>
    /// <exception cref="BackupException">The backup failed.</exception>
    public static async Task<BackupFile> WriteAsync(
        SimulatedCluster cluster, IReadOnlyList<Service> services, bool allowsStale = false)
    {
        var start = cluster.Now;
        using var stream = new MemoryStream();
        var options = new BackupOptions { AllowsStale = allowsStale, RetryTimeout = TimeSpan.FromSeconds(10) };
        var manifest = await new BackupClient(services.Select(static service => service.Backup)).WriteAsync(stream, options);
        var backup = new BackupFile(stream.ToArray(), services);
        stream.Position = 0;
        var reader = new BackupReader(stream);
        foreach (var group in manifest.Groups)
        {
            var known = backup.Divergences.Count;
            var service = services.Single(service => service.Name == group.Name);
            await backup.ReadAsync(reader, service, group, start);
            backup.Index = group.Part.Index;
            backup.IsConfirmed &= group.Unconfirmed is null;
            cluster.Coverage.Count(group.Unconfirmed is null ? "backup confirmed" : "backup unconfirmed", group.Name);
            cluster.Trace("backup", group.Unconfirmed ?? string.Empty);
            if (group.Unconfirmed is null && backup.Divergences.Count > known)
            {
                cluster.Report($"a confirmed backup holds a diverged state; {group.Name}");
            }

            if (group.Unconfirmed is null)
            {
                service.Backups.CheckConfirmed(group, start);
            }
        }

        cluster.BackupFiles.Add(backup);
        return backup;
    }

    private async Task ReadAsync(BackupReader reader, Service service, BackupGroup group, TimeSpan start)
    {
        var part = group.Part;
        var blocks = await reader.BlocksOfAsync(part, default).Select(static block => block.ToArray()).ToListAsync();
        foreach (var key in service.Keys)
        {
            Lists[key] = service.Read(key, blocks, this);
            key.Observe(Lists[key], part.IsStale ? TimeSpan.Zero : start, "a backup");
        }
    }
}
