using System.Buffers;
using System.Text;

namespace Raft.Persistence.Messages;

/// <summary>
/// What a server takes. A client asks the same rules first, and rejects what can never be stored. They decide what a command
/// does, so a change of them needs a new <see cref="EntityCodec.Version"/>.
/// </summary>
internal static class EntityLimits
{
    /// <summary>The characters of a persistence id, a writer or a tag.</summary>
    public const int MaxNameLength = 1024;

    /// <summary>The characters of a manifest. Names of generic types are long.</summary>
    public const int MaxManifestLength = 8192;

    /// <summary>The bytes of an event, or of a snapshot's part. Each must fit into a block of a transfer.</summary>
    public const int MaxItemBytes = 3 * 1024 * 1024;

    /// <summary>A query that asks for a larger page gets one of this size.</summary>
    public const int MaxPageBytes = 1024 * 1024;

    /// <summary>What an <see cref="AppendEvents"/> takes beside its writes, at most, in bytes.</summary>
    public const int AppendOverhead = 8;

    /// <summary>A text takes at most this many bytes in a message.</summary>
    public static int SizeOf(string text) => 3 + (text.Length == 0 ? 0 : Encoding.UTF8.GetByteCount(text));

    /// <summary>What is wrong with a persistence id; null if nothing is.</summary>
    public static string? ProblemOfEntity(string entity) =>
        entity.Length == 0 ? "the persistence id is empty" : ProblemOf("persistence id", entity, MaxNameLength);

    /// <summary>What is wrong with an event; null if nothing is.</summary>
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

    /// <summary>What is wrong with a write; null if nothing is.</summary>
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

    /// <summary>What is wrong with an event from elsewhere that follows a number; null if nothing is.</summary>
    public static string? ProblemOf(StoredEvent stored, long after) =>
        ProblemOf(new EntityWrite(stored.Entity, stored.Writer, after, [stored.Data]));

    /// <summary>What is wrong with a part of a snapshot; null if nothing is.</summary>
    public static string? ProblemOf(SaveSnapshotPart save) =>
        ProblemOfEntity(save.Entity)
        ?? ProblemOf("manifest", save.Header.Manifest, MaxManifestLength)
        ?? (save.Part >= save.Header.Parts ? $"a snapshot of {save.Header.Parts} parts has no part {save.Part}" : null)
        ?? (save.Bytes.Length > MaxItemBytes ? $"a part has {save.Bytes.Length} bytes; the limit is {MaxItemBytes}" : null);

    private static string? ProblemOf(string what, string text, int limit) =>
        text.Length > limit ? $"a {what} has {text.Length} characters; the limit is {limit}"
        : HasLoneSurrogate(text) ? $"a {what} holds half of a surrogate pair, which UTF-8 cannot store"
        : null;

    // UTF-8 would give two such ids the same bytes.
    private static bool HasLoneSurrogate(ReadOnlySpan<char> text)
    {
        while (text.IndexOfAnyInRange('\uD800', '\uDFFF') is >= 0 and var place)
        {
            if (Rune.DecodeFromUtf16(text[place..], out _, out var length) != OperationStatus.Done)
            {
                return true;
            }

            text = text[(place + length)..];
        }

        return false;
    }
}
