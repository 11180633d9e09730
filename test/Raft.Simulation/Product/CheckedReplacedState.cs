using Raft.Backups;

namespace Raft.Simulation.Product;

/// <summary>Receives the state that a restore saves, which must have every write that was acknowledged before.</summary>
/// <param name="service">The service that is restored.</param>
/// <param name="rewind">The restore, which must not have replaced anything when it saves.</param>
internal sealed class CheckedReplacedState(Service service, Rewind rewind) : IReplacedStates
{
    private readonly bool _hadData =
        service.Group.Leader is { IsIntact: true, Node.Configuration.IsWaiting: false } leader
        && service.Keys.Exists(key => service.Peek(leader, key).Length > 0);

    private bool _isSaved;

    public async Task<ReplacedState> SaveAsync(Func<BackupWriter, Task<BackupManifest>> write, long restoredBytes)
    {
        var start = service.Cluster.Now;
        using var stream = new MemoryStream();
        var manifest = await write(new BackupWriter(stream));
        var saved = await BackupFile.ReadAsync(stream.ToArray(), service, manifest);
        service.Rewinds.Remove(rewind);
        service.Keys.ForEach(key => key.Observe(saved.Lists[key], start, "a replaced state"));
        service.Rewinds.Add(rewind);
        service.Cluster.Coverage.Count("replaced state saved", service.Name);
        _isSaved = true;
        return new ReplacedState("simulated");
    }

    // It keeps no file, but may be told to only after a restore that has saved one.
    public void DeleteExpired() => OnMayBeReplaced();

    public void OnMayBeReplaced()
    {
        if (_hadData && !_isSaved)
        {
            service.Cluster.Report($"a restore has replaced a state that it had not saved; {service.Name}");
        }
    }
}
