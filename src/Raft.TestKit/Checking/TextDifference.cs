namespace Raft.TestKit.Checking;

/// <summary>Shortens two long values to the region where they first differ.</summary>
internal static class TextDifference
{
    private const int Before = 24;
    private const int Longest = 120;

    /// <summary>
    /// Returns both strings in full if they are short, and otherwise an excerpt of each around the first difference.
    /// </summary>
    public static (string One, string Other) Between(string one, string other)
    {
        if (one.Length <= Longest && other.Length <= Longest)
        {
            return (one, other);
        }

        var same = one.AsSpan().CommonPrefixLength(other);
        return (Around(one, same), Around(other, same));
    }

    private static string Around(string text, int place)
    {
        var start = Math.Max(0, place - Before);
        var end = Math.Min(text.Length, start + Longest);
        return $"{(start > 0 ? "…" : string.Empty)}{text[start..end]}{(end < text.Length ? "…" : string.Empty)}";
    }

    /// <summary>Describes the first offset at which two byte arrays differ, and the bytes there.</summary>
    public static string Between(byte[] one, byte[] other)
    {
        var place = one.AsSpan().CommonPrefixLength(other);
        return $"differ at byte {place} (of {one.Length} and of {other.Length}): {At(one, place)}, and {At(other, place)}";

        static string At(byte[] bytes, int place) =>
            place == bytes.Length ? "the end" : ValueText.Of(bytes.AsSpan(place, Math.Min(16, bytes.Length - place)));
    }
}
