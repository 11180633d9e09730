using Akka.Configuration;
using Raft.Actors.Client;
using Raft.Hosting;
using Raft.Partitions;
using Raft.Persistence;
using Raft.Persistence.Client;

namespace Raft.Tests.Persistence.Plugin;

/// <summary>
/// A runtime that hosts only entities. The test-only key <c>test.partitions</c> sets the number of partitions.
/// </summary>
public sealed class EntityProcess(RaftRuntime runtime) : IAsyncDisposable
{
    public RaftRuntime Runtime => runtime;

    public EntityStore Store => RaftPersistence.Get(runtime);

    public ActorSystem ActorSystem => runtime.ActorSystem;

    public RaftClient Client => Store.Client;

    public PartitionClient? Partitions => Store.Partitions;

    internal EntityGroups Groups => Store.Groups;

    public static implicit operator EntityStore(EntityProcess process) => process.Store;

    public static EntityProcess Start(Config config) =>
        new(RaftRuntime.Start(raft => raft.AddHocon(config).AddPersistence(partitions: config.GetInt("test.partitions"))));

    public ValueTask DisposeAsync() => runtime.DisposeAsync();

    /// <summary>Returns this process's settings, with overrides relative to <c>raft.persistence</c>.</summary>
    internal EntitySettings SettingsWith(string hocon) => new(
        ConfigurationFactory.ParseString($"raft.client-only = on\nraft.persistence {{\n{hocon}\n}}")
            .WithFallback(runtime.Settings.Config),
        "entities",
        partitions: 0);

    /// <summary>Returns a store that uses a different client, through which a test injects faults.</summary>
    internal EntityStore StoreWith(EntityClient entities) => new(Client, new EntityGroups([entities], null));
}
