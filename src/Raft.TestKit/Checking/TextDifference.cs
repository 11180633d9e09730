namespace Raft.TestKit.Checking;

/// <summary>Shortens two long values to the region where they first differ.</summary>
internal static class TextDifference
{
    private const int ContextLength = 24;
    private const int MaxLength = 120;

    /// <summary>
    /// Returns both strings in full if they are short, and otherwise an excerpt of each around the first difference.
    /// </summary>
    public static (string One, string Other) Between(string left, string right)
    {
        if (left.Length <= MaxLength && right.Length <= MaxLength)
        {
            return (left, right);
        }

        var commonLength = left.AsSpan().CommonPrefixLength(right);
        return (Around(left, commonLength), Around(right, commonLength));
    }

    private static string Around(string text, int offset)
    {
        var start = Math.Max(0, offset - ContextLength);
        var end = Math.Min(text.Length, start + MaxLength);
        return $"{(start > 0 ? "…" : string.Empty)}{text[start..end]}{(end < text.Length ? "…" : string.Empty)}";
    }

    /// <summary>Describes the first offset at which two byte arrays differ, and the bytes there.</summary>
    public static string Between(byte[] left, byte[] right)
    {
        var offset = left.AsSpan().CommonPrefixLength(right);
        return $"differ at byte {offset} (of {left.Length} and of {right.Length}): {At(left, offset)}, and {At(right, offset)}";

        static string At(byte[] bytes, int offset) =>
            offset == bytes.Length ? "the end" : ValueFormatter.Format(bytes.AsSpan(offset, Math.Min(16, bytes.Length - offset)));
    }
}
