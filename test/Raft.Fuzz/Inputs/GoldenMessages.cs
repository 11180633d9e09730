using System.Collections.Immutable;

namespace Raft.Fuzz.Inputs;

/// <summary>A message as serialized by some release.</summary>
/// <param name="Manifest">The manifest, which identifies the message type.</param>
/// <param name="Bytes">The serialized message.</param>
internal sealed record GoldenMessage(string Manifest, byte[] Bytes);

/// <summary>One message of each type and shape, loaded from the golden file of the wire compatibility tests.</summary>
internal static class GoldenMessages
{
    // Marks a line that holds a log entry's payload instead of a message.
    private const string NoManifest = "-";

    /// <summary>All golden messages.</summary>
    public static ImmutableArray<GoldenMessage> All { get; } = Read();

    /// <summary>Returns a random golden message.</summary>
    public static GoldenMessage Any(Random random) => All[random.Next(All.Length)];

    private static ImmutableArray<GoldenMessage> Read()
    {
        using var stream = typeof(GoldenMessages).Assembly.GetManifestResourceStream("messages.txt")
            ?? throw new InvalidOperationException("the golden messages are not embedded in this assembly");
        using var reader = new StreamReader(stream);
        var lines = reader.ReadToEnd().Split('\n', StringSplitOptions.RemoveEmptyEntries);
        return
        [
            .. lines.Where(static line => line[0] != '#')
                .Select(static line => line.Split(' '))
                .Where(static parts => parts[1] != NoManifest)
                .Select(static parts => new GoldenMessage(parts[1], Convert.FromHexString(parts[2].Trim()))),
        ];
    }
}
