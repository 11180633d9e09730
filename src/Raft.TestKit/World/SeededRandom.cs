using System.Numerics;

namespace Raft.TestKit.World;

/// <summary>
/// A xoshiro256** random number generator, implemented here so that a seed's sequence does not depend on the .NET version.
/// Each component has its own named stream of numbers, so an extra draw in one component does not affect the others.
/// </summary>
internal sealed class SeededRandom
{
    private ulong _s0;
    private ulong _s1;
    private ulong _s2;
    private ulong _s3;

    private SeededRandom(ulong seed)
    {
        _s0 = SplitMix(ref seed);
        _s1 = SplitMix(ref seed);
        _s2 = SplitMix(ref seed);
        _s3 = SplitMix(ref seed);
    }

    public static SeededRandom Stream(ulong seed, string purpose) => new((seed * 0x9E3779B97F4A7C15UL) ^ Digest.Of(purpose));

    /// <summary>Returns a number from 0 (inclusive) to a bound (exclusive).</summary>
    public int Next(int bound) => (int)Math.BigMul(NextBits(), (ulong)bound, out _);

    /// <summary>Returns a number in an inclusive range.</summary>
    public long Between(long low, long high) => low + (long)Math.BigMul(NextBits(), (ulong)(high - low + 1), out _);

    /// <summary>Returns a duration in an inclusive range.</summary>
    public TimeSpan Between(TimeSpan low, TimeSpan high) => new(Between(low.Ticks, high.Ticks));

    /// <summary>Returns an exponentially distributed duration with the given mean.</summary>
    public TimeSpan Around(TimeSpan mean) => mean * -Math.Log(1 - Fraction());

    public double Fraction() => (NextBits() >> 11) * (1.0 / (1UL << 53));

    public bool Chance(double probability) => probability > 0 && Fraction() < probability;

    public T Pick<T>(params ReadOnlySpan<T> choices) => choices[Next(choices.Length)];

    private static ulong SplitMix(ref ulong state)
    {
        state += 0x9E3779B97F4A7C15UL;
        var mixed = state;
        mixed = (mixed ^ (mixed >> 30)) * 0xBF58476D1CE4E5B9UL;
        mixed = (mixed ^ (mixed >> 27)) * 0x94D049BB133111EBUL;
        return mixed ^ (mixed >> 31);
    }

    public ulong NextBits()
    {
        var result = BitOperations.RotateLeft(_s1 * 5, 7) * 9;
        var shifted = _s1 << 17;
        _s2 ^= _s0;
        _s3 ^= _s1;
        _s1 ^= _s2;
        _s0 ^= _s3;
        _s2 ^= shifted;
        _s3 = BitOperations.RotateLeft(_s3, 45);
        return result;
    }
}
