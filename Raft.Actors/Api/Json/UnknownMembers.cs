using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Api.Json;

/// <summary>
/// Counts the properties and enum values that this thread has deserialized although their types do not declare them. A value
/// whose read leaves the count unchanged has nothing that <see cref="JsonUsage"/> could find, so it needs no second pass.
/// </summary>
internal static class UnknownMembers
{
    [ThreadStatic]
    private static long _count;

    public static long Count => _count;

    public static void Add() => _count++;

    /// <summary>A contract modifier that counts unknown properties. Such a contract can only read.</summary>
    public static void CountProperties(JsonTypeInfo info)
    {
        if (info.Kind != JsonTypeInfoKind.Object || info.UnmappedMemberHandling == JsonUnmappedMemberHandling.Disallow
            || info.Properties.Any(static property => property.IsExtensionData))
        {
            return;
        }

        var unknown = info.CreateJsonPropertyInfo(typeof(Dictionary<string, JsonElement>), "@unknown");
        unknown.IsExtensionData = true;
        unknown.Set = static (_, _) => Add();
        unknown.Get = static _ =>
        {
            Add();
            return new Dictionary<string, JsonElement>();
        };
        info.Properties.Add(unknown);
    }
}
