using System.Diagnostics;

namespace Raft.Fuzz.Running;

/// <summary>Runs a sequence of inputs against a target. Each input has its own seed, so that it can be reproduced.</summary>
internal static class Fuzzer
{
    /// <summary>The number of inputs between checks of the target's cumulative state.</summary>
    private const int Stretch = 500;

    /// <summary>Runs inputs until the input limit or the time limit is reached, or an input violates an invariant.</summary>
    /// <param name="target">The target to fuzz.</param>
    /// <param name="first">The seed of the first input. Later inputs use consecutive seeds.</param>
    /// <param name="inputs">The maximum number of inputs.</param>
    /// <param name="time">The time limit.</param>
    public static async Task<FuzzReport> RunAsync(IFuzzTarget target, ulong first, long inputs, TimeSpan time)
    {
        var clock = Stopwatch.StartNew();
        var done = 0L;
        while (done < inputs && clock.Elapsed < time)
        {
            try
            {
                await target.TryAsync(LuckOf(first + (ulong)done));
                done++;
                if (done % Stretch == 0)
                {
                    await target.CheckAsync();
                }
            }
            catch (FuzzFindingException found)
            {
                return new FuzzReport(target.Name, first, done, clock.Elapsed, found);
            }
        }

        try
        {
            await target.CheckAsync();
            return new FuzzReport(target.Name, first, done, clock.Elapsed, null);
        }
        catch (FuzzFindingException found)
        {
            return new FuzzReport(target.Name, first, done, clock.Elapsed, found);
        }
    }

    private static Random LuckOf(ulong seed) => new(unchecked((int)(seed ^ (seed >> 32))));
}

/// <summary>The result of a fuzzing run.</summary>
/// <param name="Target">The target's name.</param>
/// <param name="First">The seed of the first input.</param>
/// <param name="Inputs">The number of inputs that passed.</param>
/// <param name="Elapsed">The duration of the run.</param>
/// <param name="Finding">The violation caused by the next input or by all inputs together, or null if there was none.</param>
internal sealed record FuzzReport(string Target, ulong First, long Inputs, TimeSpan Elapsed, FuzzFindingException? Finding)
{
    /// <inheritdoc />
    public override string ToString() => Finding is null
        ? $"{Target}: {Inputs} inputs from seed {First} in {Elapsed.TotalSeconds:F0} s, no findings"
        : $"{Target}: failed at seed {First + (ulong)Inputs} (or at an earlier seed, starting at {First}): {Finding.Message}"
            + (Finding.InnerException is { } cause ? $"{Environment.NewLine}{cause}" : string.Empty);
}
