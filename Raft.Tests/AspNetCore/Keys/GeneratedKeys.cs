using System.Text;

namespace Raft.Tests.AspNetCore.Keys;

/// <summary>Generates keys from the parts that a URL, a shell, a terminal or the quoted spelling treats specially.</summary>
internal static class GeneratedKeys
{
    private const string Hidden = "\0\a\b\t\r\u001B\u007F\u009B\u200B\u202E\u2028\u2066\uFEFF";

    private static readonly string[] Texts =
    [
        "a", "b", "é", "😀", "/", "/", ".", "..", "%", "%41", "%2F", "+", " ", "=", " = ", "&", "?", "#", "-", "--", "\"", "\"",
        "\\", "\\x41", "\\x", "\n", "\u00A0", "\uFFFD", .. Hidden.Select(static character => $"{character}"),
    ];

    private static readonly byte[][] Parts = [.. Texts.Select(Encoding.UTF8.GetBytes), [0xFF], [0xC3], [0xED, 0xA0, 0x80]];

    /// <summary>Returns whether a text would steer a terminal, or reorder or hide characters.</summary>
    public static bool HasHidden(string text) => text.Any(Hidden.Contains);

    /// <summary>Returns distinct keys that are not empty, in byte order.</summary>
    public static byte[][] Create(int seed, int count)
    {
        var random = new Random(seed);
        var keys = new SortedSet<byte[]>(Comparer<byte[]>.Create(static (left, right) => left.AsSpan().SequenceCompareTo(right)));
        while (keys.Count < count)
        {
            byte[] key = [.. random.GetItems(Parts, random.Next(1, 5)).SelectMany(static part => part)];
            keys.Add(random.Next(5) == 0 ? [(byte)'"', .. key, (byte)'"'] : key);
        }

        return [.. keys];
    }
}
