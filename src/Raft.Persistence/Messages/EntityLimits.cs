using System.Buffers;
using System.Text;

namespace Raft.Persistence.Messages;

/// <summary>
/// The limits that a server enforces on commands. The client checks the same rules first, and rejects what can never be
/// stored. The limits determine a command's effect, so changing them requires a new <see cref="EntityCodec.Version"/>.
/// </summary>
internal static class EntityLimits
{
    /// <summary>The maximum length of a persistence ID, writer ID or tag, in characters.</summary>
    public const int MaxNameLength = 1024;

    /// <summary>The maximum length of a manifest, in characters. It allows for the long names of generic types.</summary>
    public const int MaxManifestLength = 8192;

    /// <summary>
    /// The maximum size of an event or a snapshot part, in bytes. Each must fit in one block of a state transfer.
    /// </summary>
    public const int MaxItemBytes = 3 * 1024 * 1024;

    /// <summary>
    /// The maximum size of one page of query results, in bytes. A query that requests more is capped at this size.
    /// </summary>
    public const int MaxPageBytes = 1024 * 1024;

    /// <summary>The maximum size of an <see cref="AppendEvents"/> command without its writes, in bytes.</summary>
    public const int AppendOverhead = 8;

    /// <summary>Returns an upper bound on a string's encoded size, in bytes.</summary>
    public static int SizeOf(string text) => 3 + (text.Length == 0 ? 0 : Encoding.UTF8.GetByteCount(text));

    /// <summary>Returns why a persistence ID is invalid, or null if it is valid.</summary>
    public static string? ProblemOfEntity(string entity) =>
        entity.Length == 0 ? "the persistence id is empty" : ProblemOf("persistence id", entity, MaxNameLength);

    /// <summary>Returns why an event is invalid, or null if it is valid.</summary>
    public static string? ProblemOf(EventData data)
    {
        var problem = ProblemOf("manifest", data.SerializerManifest, MaxManifestLength)
            ?? ProblemOf("manifest", data.AdapterManifest, MaxManifestLength);
        foreach (var tag in data.Tags)
        {
            problem ??= ProblemOf("tag", tag, MaxNameLength);
        }

        return problem ?? (data.Size > MaxItemBytes ? $"an event has {data.Size} bytes; the limit is {MaxItemBytes}" : null);
    }

    /// <summary>Returns why a write is invalid, or null if it is valid.</summary>
    public static string? ProblemOf(EntityWrite write)
    {
        var problem = ProblemOfEntity(write.Entity) ?? ProblemOf("writer", write.Writer, MaxNameLength);
        var before = write.After;
        foreach (var data in write.Events)
        {
            problem ??= data.Number <= before ? $"the number {data.Number} follows {before}; numbers must rise" : ProblemOf(data);
            before = data.Number;
        }

        return problem ?? (write.Events.IsEmpty ? "a write has no event" : null);
    }

    /// <summary>
    /// Returns why an imported or restored event cannot follow the given sequence number, or null if it can.
    /// </summary>
    public static string? ProblemOf(StoredEvent stored, long after) =>
        ProblemOf(new EntityWrite(stored.Entity, stored.Writer, after, [stored.Data]));

    /// <summary>Returns why a snapshot part is invalid, or null if it is valid.</summary>
    public static string? ProblemOf(SaveSnapshotPart save) =>
        ProblemOfEntity(save.Entity)
        ?? ProblemOf("manifest", save.Header.Manifest, MaxManifestLength)
        ?? (save.Part >= save.Header.Parts ? $"a snapshot of {save.Header.Parts} parts has no part {save.Part}" : null)
        ?? (save.Bytes.Length > MaxItemBytes ? $"a part has {save.Bytes.Length} bytes; the limit is {MaxItemBytes}" : null);

    private static string? ProblemOf(string fieldName, string text, int limit)
    {
        if (text.Length > limit)
        {
            return $"a {fieldName} has {text.Length} characters; the limit is {limit}";
        }

        if (HasLoneSurrogate(text))
        {
            return $"a {fieldName} holds half of a surrogate pair, which UTF-8 cannot store";
        }

        return null;
    }

    // UTF-8 replaces lone surrogates, so two different IDs could be encoded as the same bytes.
    private static bool HasLoneSurrogate(ReadOnlySpan<char> text)
    {
        while (text.IndexOfAnyInRange('\uD800', '\uDFFF') is >= 0 and var index)
        {
            if (Rune.DecodeFromUtf16(text[index..], out _, out var length) != OperationStatus.Done)
            {
                return true;
            }

            text = text[(index + length)..];
        }

        return false;
    }
}
