using System.Runtime.CompilerServices;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Raft.Backups;
using Raft.Partitions;
using Raft.Partitions.Model;

namespace Raft.Hosting;

/// <summary>The steps that only a partitioned group needs.</summary>
/// <remarks>These methods keep Raft.Partitions from being loaded, in the same way as <see cref="TypedGroups"/>.</remarks>
internal static class PartitionedGroups
{
    [MethodImpl(MethodImplOptions.NoInlining)]
    public static Type GetSettingsRecord() => typeof(PartitionSettings);

    /// <summary>Registers the clients. Idempotent. For an unpartitioned group, resolving one reports the mistake.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public static void AddClients(IServiceCollection services, IEnumerable<string> groups)
    {
        services.TryAddSingleton(static provider =>
        {
            var runtime = provider.GetRequiredService<RaftRuntime>();
            return runtime.GetPartitionClient(RaftServices.DefaultGroup(runtime, isPartitioned: true));
        });
        foreach (var group in groups)
        {
            services.TryAddKeyedSingleton(
                group, (provider, _) => provider.GetRequiredService<RaftRuntime>().GetPartitionClient(group));
        }
    }

    [MethodImpl(MethodImplOptions.NoInlining)]
    public static object StartClient(ActorSystem system, RaftClientSettings settings) => PartitionClient.Start(system, settings);

    [MethodImpl(MethodImplOptions.NoInlining)]
    public static RaftClient GetMapClient(RaftRuntime runtime, string group) => runtime.GetPartitionClient(group).MapGroup;

    /// <summary>Returns the function that finds the client of a key.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public static Func<string, RaftClient> GetRouter(RaftRuntime runtime, string group) => runtime.GetPartitionClient(group).For;

    [MethodImpl(MethodImplOptions.NoInlining)]
    public static GroupBackup CreateBackup(RaftRuntime runtime, string group, Func<bool> isTyped) =>
        new PartitionedBackup(runtime.ActorSystem, group, () => runtime.GetPartitionClient(group)) { IsTyped = isTyped };
}
