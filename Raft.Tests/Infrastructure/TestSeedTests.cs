using System.Runtime.CompilerServices;
using System.Text.RegularExpressions;

namespace Raft.Tests.Infrastructure;

/// <summary>Checks that all random test inputs derive from the shared seed, which keeps test results reproducible.</summary>
public sealed partial class TestSeedTests
{
    // Free ports and certificate serial numbers must differ between runs. One test deliberately uses a nondeterministic state
    // machine.
    private static readonly string[] ExemptFiles =
        ["HostGroup.cs", "Certificates.cs", "RandomInputs.cs", "StateMachineCheckTests.cs", "TestSeedTests.cs"];

    [Theory]
    [InlineData(null, 1)]
    [InlineData("", 1)]
    [InlineData("0", 0)]
    [InlineData("2147483647", int.MaxValue)]
    public void Seed_is_parsed_from_the_variable_and_defaults_to_1(string? text, int seed) =>
        Assert.Equal(seed, TestSeed.Parse(text));

    [Theory]
    [InlineData("one")]
    [InlineData("-1")]
    [InlineData("2147483648")]
    public void Seed_that_is_not_a_non_negative_integer_is_rejected(string text) =>
        Assert.Contains(
            $"RAFT_TEST_SEED is '{text}'",
            Assert.Throws<FormatException>(() => TestSeed.Parse(text)).Message,
            StringComparison.Ordinal);

    [Fact]
    public void Test_sources_use_no_unseeded_randomness()
    {
        var found = Sources().Where(static file => !ExemptFiles.Contains(Path.GetFileName(file)))
            .SelectMany(static file => UnseededRandomness().Matches(File.ReadAllText(file)).Select(
                match => $"{Path.GetFileName(file)}: {match.Value}"));

        Assert.Empty(found);
    }

    [Fact]
    public void Every_property_based_test_has_the_Random_category()
    {
        var without = Sources().Where(static file => !ExemptFiles.Contains(Path.GetFileName(file))).SelectMany(static file =>
        {
            var lines = File.ReadAllLines(file);
            return Enumerable.Range(0, lines.Length)
                .Where(at => lines[at].Contains(".TryEach(", StringComparison.Ordinal) && !HasCategory(lines, at))
                .Select(at => $"{Path.GetFileName(file)}:{at + 1}");
        });

        Assert.Empty(without);
    }

    private static bool HasCategory(string[] lines, int at)
    {
        var fact = Array.FindLastIndex(lines, at, static line => line.StartsWith("    [Fact", StringComparison.Ordinal));
        return fact >= 0 && lines[fact + 1].Contains("TestSeed.Category", StringComparison.Ordinal);
    }

    private static IEnumerable<string> Sources([CallerFilePath] string here = "") =>
        Directory.EnumerateFiles(Path.GetDirectoryName(Path.GetDirectoryName(here))!, "*.cs", SearchOption.AllDirectories)
            .Where(static file => !file.Contains(
                $"{Path.DirectorySeparatorChar}obj{Path.DirectorySeparatorChar}", StringComparison.Ordinal));

    [GeneratedRegex(@"Random\.Shared|new Random\(\)|RandomNumberGenerator|TickCount\b|\.Sample\(")]
    private static partial Regex UnseededRandomness();
}
