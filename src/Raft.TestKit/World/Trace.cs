using System.Globalization;
using System.Text;

namespace Raft.TestKit.World;

/// <summary>
/// The history of a simulation run. It is always hashed, so that two runs can be compared, and optionally recorded as
/// human-readable text.
/// </summary>
internal sealed class Trace(bool keepsText)
{
    private readonly StringBuilder _text = new();

    public bool KeepsText => keepsText;

    public ulong Hash { get; private set; } = Digest.Start;

    public string Text => _text.ToString();

    public void Mix(ulong word) => Hash = Digest.Mix(Hash, word);

    /// <summary>Appends a line of text. Call it only if <see cref="KeepsText"/> is true.</summary>
    public void Line(long ticks, string source, string text) => _text
        .Append(CultureInfo.InvariantCulture, $"{(double)ticks / TimeSpan.TicksPerSecond,12:F6}  {source,-7} {text}")
        .Append('\n');
}
