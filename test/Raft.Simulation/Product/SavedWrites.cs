using Raft.Backups;

namespace Raft.Simulation.Product;

/// <summary>
/// Receives the states that restores save, and checks them against a plain model: each write that is acknowledged from now on
/// is in one of them, or in the state that the group has in the end.
/// </summary>
/// <param name="service">The service that is restored.</param>
/// <param name="rewind">The only restore, which has replaced nothing when it saves; null if there are several.</param>
internal sealed class SavedWrites(Service service, Rewind? rewind) : IReplacedStates
{
    private readonly TimeSpan _start = service.Cluster.Now;

    private readonly bool _hadData =
        service.Group.Leader is { IsIntact: true, Node.Configuration.IsWaiting: false } leader
        && service.Keys.Exists(key => service.Peek(leader, key).Length > 0);

    public List<BackupFile> Files { get; } = [];

    /// <summary>The time that a file takes to become durable.</summary>
    public TimeSpan SyncTime { get; init; }

    public async Task<ReplacedState> SaveAsync(Func<BackupWriter, Task<BackupManifest>> write, long restoredBytes)
    {
        var start = service.Cluster.Now;
        var saved = await ReadAsync(write);
        if (rewind is not null)
        {
            service.Rewinds.Remove(rewind);
            service.Keys.ForEach(key => key.Observe(saved.Lists[key], start, "a replaced state"));
            service.Rewinds.Add(rewind);
        }

        await service.Cluster.DelayAsync(SyncTime);
        service.Cluster.Coverage.Count(Files.Count == 0 ? "replaced state saved" : "replaced state saved again", service.Name);
        Files.Add(saved);
        return new ReplacedState("simulated");
    }

    // It keeps no file, but may be told to only after a restore that has saved one.
    public void DeleteExpired() => OnMayBeReplaced();

    public void OnMayBeReplaced()
    {
        if (_hadData && Files.Count == 0)
        {
            service.Cluster.Report($"a restore has replaced a state that it had not saved; {service.Name}");
        }
    }

    /// <summary>Looks for the acknowledged writes. No restore may be in progress.</summary>
    public async Task CheckAsync()
    {
        var writes = service.Keys
            .SelectMany(key => key.Acknowledged.Where(one => one.Start >= _start).Select(one => (Key: key, one.Write)))
            .ToList();
        var options = new BackupOptions { RetryTimeout = RecoveryActions.RetryTimeout };
        var reading = ReadAsync(backup => new BackupClient([service.Backup]).WriteAsync(backup, options, default));
        var isRead = await service.Cluster.TryAsync(reading);
        if (!isRead || service.Rewinds.Count(other => other.Overlaps(_start, service.Cluster.Now)) > 1)
        {
            return;
        }

        var states = Files.Append(await reading).ToList();
        service.Cluster.Coverage.Count("saved writes checked", service.Name);
        foreach (var (key, write) in writes.Where(one => !states.Exists(state => state.Lists[one.Key].Contains(one.Write))))
        {
            service.Cluster.Report($"an acknowledged write is in no saved or restored state; {write} of {key.Name}");
        }
    }

    private async Task<BackupFile> ReadAsync(Func<BackupWriter, Task<BackupManifest>> write)
    {
        using var stream = new MemoryStream();
        var manifest = await write(new BackupWriter(stream));
        return await BackupFile.ReadAsync(stream.ToArray(), service, manifest);
    }
}
