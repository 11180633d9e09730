using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Serialization.Schemas;

namespace Raft.Tables.Schemas;

/// <summary>Compares the schema of a timer's command or of a message with the type that this release would read it as.</summary>
internal static class EffectSchemas
{
    private const string Remedy = "keep the old type and its handler while any is pending, and add a type with another name";

    /// <summary>Returns why a codec would misread values; null if not, or if it lacks the type and cannot read them.</summary>
    public static string? FindConflict(PayloadCodec codec, TypeSchema stored) =>
        codec.FindSchema(stored.Name) is { } declared && declared.Id != stored.Id
        && SchemaComparison.FindConflict(declared, [stored], SchemaUse.Store, Remedy) is { } conflict
            ? $"this release would misread a pending {stored.Name}, so roll back or fix it: {conflict}"
            : null;
}
