using System.Globalization;

namespace Raft.Tests.Infrastructure;

/// <summary>
/// The seed for all random test inputs. It is fixed for <c>dotnet test</c>, so results are reproducible. <c>.ci/full</c> sets
/// a new seed through the environment variable and prints it before the tests start.
/// </summary>
internal static class TestSeed
{
    /// <summary>The environment variable that overrides the seed.</summary>
    public const string Variable = "RAFT_TEST_SEED";

    /// <summary>The value of the <c>Category</c> trait for tests whose inputs derive from the seed.</summary>
    public const string Category = "Random";

    /// <summary>The seed of this run.</summary>
    public static int Value { get; } = Parse(Environment.GetEnvironmentVariable(Variable));

    /// <summary>Parses the value of the environment variable.</summary>
    /// <param name="text">The value. Null or empty means 1.</param>
    /// <exception cref="FormatException">The value is not a non-negative 32-bit integer.</exception>
    public static int Parse(string? text) =>
        string.IsNullOrEmpty(text) ? 1
        : int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var seed) ? seed
        : throw new FormatException($"{Variable} is '{text}'; use a number from 0 to {int.MaxValue}, or leave it out");
}
