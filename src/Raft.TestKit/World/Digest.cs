using System.IO.Hashing;

namespace Raft.TestKit.World;

/// <summary>Hash functions that are stable across processes, unlike .NET's randomized hash codes.</summary>
internal static class Digest
{
    private const ulong Prime = 0x100000001b3UL;

    public const ulong Start = 0xcbf29ce484222325UL;

    /// <summary>
    /// Hashes a name with FNV-1a. A seed's random streams derive from their names, so another function would turn every seed
    /// that a test or a bug report names into a different run.
    /// </summary>
    public static ulong Of(string text, ulong hash = Start)
    {
        foreach (var character in text)
        {
            hash = (hash ^ character) * Prime;
        }

        return hash;
    }

    public static ulong Of(ReadOnlySpan<byte> bytes, ulong hash = Start) => XxHash3.HashToUInt64(bytes, unchecked((long)hash));

    public static ulong Mix(ulong hash, ulong word)
    {
        hash = (hash ^ word) * 0xff51afd7ed558ccdUL;
        return hash ^ (hash >> 32);
    }
}
