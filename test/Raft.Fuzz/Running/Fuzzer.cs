using System.Diagnostics;

namespace Raft.Fuzz.Running;

/// <summary>Runs a sequence of inputs against a target. The first seed determines them all, so a run can be repeated.</summary>
internal static class Fuzzer
{
    /// <summary>The number of inputs between checks of the target's cumulative state.</summary>
    private const int InputsPerCheck = 500;

    /// <summary>Runs inputs until the input limit or the time limit is reached, or an input violates an invariant.</summary>
    /// <param name="target">The target to fuzz.</param>
    /// <param name="firstSeed">The seed of the first input. Later inputs use consecutive seeds.</param>
    /// <param name="inputs">The maximum number of inputs.</param>
    /// <param name="time">The time limit.</param>
    public static async Task<FuzzReport> RunAsync(IFuzzTarget target, ulong firstSeed, long inputs, TimeSpan time)
    {
        var clock = Stopwatch.StartNew();
        var done = 0L;
        while (done < inputs && clock.Elapsed < time)
        {
            try
            {
                await target.TryAsync(CreateRandom(firstSeed + (ulong)done));
                done++;
                if (done % InputsPerCheck == 0)
                {
                    await target.CheckAsync();
                }
            }
            catch (FuzzFindingException finding)
            {
                return new FuzzReport(target.Name, firstSeed, done, clock.Elapsed, finding);
            }
        }

        try
        {
            await target.CheckAsync();
            return new FuzzReport(target.Name, firstSeed, done, clock.Elapsed, null);
        }
        catch (FuzzFindingException finding)
        {
            return new FuzzReport(target.Name, firstSeed, done, clock.Elapsed, finding);
        }
    }

    private static Random CreateRandom(ulong seed) => new(unchecked((int)(seed ^ (seed >> 32))));
}

/// <summary>The result of a fuzzing run.</summary>
/// <param name="Target">The target's name.</param>
/// <param name="FirstSeed">The seed of the first input.</param>
/// <param name="Inputs">The number of inputs that passed.</param>
/// <param name="Elapsed">The duration of the run.</param>
/// <param name="Finding">The violation caused by the next input or by all inputs together, or null if there was none.</param>
internal sealed record FuzzReport(string Target, ulong FirstSeed, long Inputs, TimeSpan Elapsed, FuzzFindingException? Finding)
{
    /// <inheritdoc />
    public override string ToString() => Finding is null
        ? $"{Target}: {Inputs} inputs from seed {FirstSeed} in {Elapsed.TotalSeconds:F0} s, no findings"
        : $"{Target}: failed after {Inputs} inputs from seed {FirstSeed}: {Finding.Message}"
            + (Finding.InnerException is { } cause ? $"{Environment.NewLine}{cause}" : string.Empty);
}
