using System.Reflection.Metadata;
using Raft.Actors.Serialization.Json;

[assembly: MetadataUpdateHandler(typeof(HotReload))]

namespace Raft.Actors.Serialization.Json;

/// <summary>Discards the descriptions of types when hot reload may have added members. System.Text.Json does the same.</summary>
internal static class HotReload
{
    /// <summary>The runtime finds this method by its name and signature.</summary>
    public static void ClearCache(Type[]? _)
    {
        ValueModel.ClearCache();
        JsonContract.ClearCache();
    }

    /// <summary>Runs after all caches were cleared. A thread may have refilled ours from one that was cleared later.</summary>
    public static void UpdateApplication(Type[]? types) => ClearCache(types);
}
