using CsCheck;

namespace Raft.Tests.Infrastructure;

/// <summary>
/// Property-based testing with reproducible inputs. CsCheck's <c>Sample</c> generates different inputs on every run, whereas
/// these derive from <see cref="TestSeed"/>. A failing input is passed to CsCheck, which shrinks and prints it.
/// </summary>
internal static class RandomInputs
{
    private const int Attempts = 2000;

    /// <summary>Checks a property against a number of generated inputs.</summary>
    /// <param name="gen">The input generator.</param>
    /// <param name="check">Throws if the property does not hold.</param>
    /// <param name="inputs">The number of inputs to try.</param>
    /// <exception cref="CsCheckException">
    /// The property failed. The message shows the smallest failing input found.
    /// </exception>
    public static void TryEach<T>(this Gen<T> gen, Action<T> check, int inputs = 100)
    {
        var generator = new PCG(stream: 1, seed: (ulong)TestSeed.Value);
        for (var input = 0; input < inputs; input++)
        {
            var state = generator.State;
            var value = gen.Generate(generator, null, out _);
            try
            {
                check(value);
            }
            catch (Exception failure)
            {
                gen.Sample(check, seed: generator.ToString(state), iter: Attempts, threads: 1);
                throw new InvalidOperationException(
                    $"input {input} of seed {TestSeed.Value} failed, but the failure could not be reproduced: {value}", failure);
            }
        }
    }

    /// <summary>Checks a boolean property against a number of generated inputs.</summary>
    public static void TryEach<T>(this Gen<T> gen, Func<T, bool> holds, int inputs = 100) => gen.TryEach(
        value =>
        {
            if (!holds(value))
            {
                throw new CsCheckException("The property does not hold.");
            }
        },
        inputs);

    /// <inheritdoc cref="TryEach{T}(Gen{T}, Action{T}, int)" />
    public static void TryEach<T1, T2>(this Gen<(T1, T2)> gen, Action<T1, T2> check, int inputs = 100) =>
        gen.TryEach(value => check(value.Item1, value.Item2), inputs);

    /// <inheritdoc cref="TryEach{T}(Gen{T}, Func{T, bool}, int)" />
    public static void TryEach<T1, T2>(this Gen<(T1, T2)> gen, Func<T1, T2, bool> holds, int inputs = 100) =>
        gen.TryEach(value => holds(value.Item1, value.Item2), inputs);

    /// <inheritdoc cref="TryEach{T}(Gen{T}, Action{T}, int)" />
    public static void TryEach<T1, T2, T3>(this Gen<(T1, T2, T3)> gen, Action<T1, T2, T3> check, int inputs = 100) =>
        gen.TryEach(value => check(value.Item1, value.Item2, value.Item3), inputs);

    /// <inheritdoc cref="TryEach{T}(Gen{T}, Func{T, bool}, int)" />
    public static void TryEach<T1, T2, T3>(this Gen<(T1, T2, T3)> gen, Func<T1, T2, T3, bool> holds, int inputs = 100) =>
        gen.TryEach(value => holds(value.Item1, value.Item2, value.Item3), inputs);

    /// <inheritdoc cref="TryEach{T}(Gen{T}, Action{T}, int)" />
    public static void TryEach<T1, T2, T3, T4>(this Gen<(T1, T2, T3, T4)> gen, Action<T1, T2, T3, T4> check, int inputs = 100) =>
        gen.TryEach(value => check(value.Item1, value.Item2, value.Item3, value.Item4), inputs);

    /// <inheritdoc cref="TryEach{T}(Gen{T}, Func{T, bool}, int)" />
    public static void TryEach<T1, T2, T3, T4>(
        this Gen<(T1, T2, T3, T4)> gen, Func<T1, T2, T3, T4, bool> holds, int inputs = 100) =>
        gen.TryEach(value => holds(value.Item1, value.Item2, value.Item3, value.Item4), inputs);
}
