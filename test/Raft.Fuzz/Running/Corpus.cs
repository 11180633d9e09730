using System.Numerics;

namespace Raft.Fuzz.Running;

/// <summary>
/// Keeps the inputs of a target that have reached new code, so that later inputs start from them. Without
/// <see cref="Coverage"/>, it stays empty.
/// </summary>
/// <remarks>Random changes rarely get past the second check of a decoder.</remarks>
internal sealed class Corpus
{
    // Mutations can lengthen an input, and each generation would be slower than the last.
    private const int MaxInputBytes = 16 * 1024;

    private readonly Dictionary<string, List<byte[]>> _inputs = [];

    // For each branch, one bit per power of two that its count has reached: a loop that runs more often is new too.
    private readonly byte[] _seen = new byte[Coverage.Counts.Length];

    /// <summary>The number of kept inputs.</summary>
    public int Count => _inputs.Values.Sum(static inputs => inputs.Count);

    /// <summary>The number of branches that any input has reached.</summary>
    public int Branches => _seen.Length - _seen.AsSpan().Count((byte)0);

    /// <summary>Returns a kept input of a kind half of the time, and otherwise the given one.</summary>
    public byte[] Choose(string kind, byte[] fresh, Random random) =>
        _inputs.TryGetValue(kind, out var kept) && random.Next(2) == 0 ? kept[random.Next(kept.Count)] : fresh;

    /// <summary>Runs the test of an input, and keeps the input if it has reached new code.</summary>
    public void Run(string kind, byte[] input, Action test)
    {
        if (!Coverage.IsInstrumented)
        {
            test();
            return;
        }

        Coverage.Clear();
        test();
        if (input.Length <= MaxInputBytes && Record(Coverage.Counts))
        {
            _inputs.TryAdd(kind, []);
            _inputs[kind].Add(input);
        }
    }

    private bool Record(ReadOnlySpan<byte> counts)
    {
        var isNew = false;
        for (var branch = 0; counts[branch..].IndexOfAnyExcept((byte)0) is >= 0 and var distance; branch++)
        {
            branch += distance;
            var bit = (byte)(1 << BitOperations.Log2(counts[branch]));
            isNew |= (_seen[branch] & bit) == 0;
            _seen[branch] |= bit;
        }

        return isNew;
    }
}
