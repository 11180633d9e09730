using Akka.Configuration;
using Raft.Backups;
using Raft.Hosting;
using Raft.Persistence;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Tests.Persistence;

/// <summary>A runtime that hosts only entities.</summary>
public sealed class EntityProcess(RaftRuntime runtime) : IAsyncDisposable
{
    public RaftRuntime Runtime => runtime;

    public EntityStore Store => RaftPersistence.Get(runtime);

    public ActorSystem ActorSystem => runtime.ActorSystem;

    public RaftClient Client => Store.Client;

    internal EntityClient Group => Store.Group;

    public static implicit operator EntityStore(EntityProcess process) => process.Store;

    public static EntityProcess Start(Config config) => new(RaftRuntime.Start(raft => raft.AddHocon(config).AddPersistence()));

    /// <summary>Restores a backup from a file.</summary>
    public async Task<BackupManifest> RestoreAsync(string file)
    {
        await using var backup = File.OpenRead(file);
        return await runtime.Backups.RestoreAsync(backup);
    }

    /// <summary>
    /// Forces a group's only server to commit its state, as every query that runs on a background thread does.
    /// </summary>
    public Task CommitAsync() => Group.ReadAsync<EntityPage>(new ReadEntities(0, 1024));

    public ValueTask DisposeAsync() => runtime.DisposeAsync();

    /// <summary>Returns this process's settings, with overrides relative to <c>raft.persistence</c>.</summary>
    internal EntitySettings SettingsWith(string hocon) => new(
        ConfigurationFactory.ParseString($"raft.client-only = on\nraft.persistence {{\n{hocon}\n}}")
            .WithFallback(runtime.Settings.Config),
        "entities");

    /// <summary>Returns a store that uses a different client, through which a test injects faults.</summary>
    internal EntityStore StoreWith(EntityClient entities) => new(Client, entities);
}
