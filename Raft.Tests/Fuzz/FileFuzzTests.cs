using System.Globalization;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Fuzz;

/// <summary>
/// Damages a server's files at random. <c>RAFT_FILE_FUZZ="COUNT"</c> sets the number of iterations, and
/// <c>RAFT_FILE_FUZZ="COUNT SEED"</c> also sets the first seed. Use <c>"1 SEED"</c> to reproduce a reported failure.
/// </summary>
public sealed class FileFuzzTests(ITestOutputHelper output)
{
    [Fact]
    [Trait("Category", TestSeed.Category)]
    [Trait("Category", LongTest.Category)]
    public async Task Server_never_starts_with_incorrect_data_from_damaged_files()
    {
        var arguments = Environment.GetEnvironmentVariable("RAFT_FILE_FUZZ")?.Split(' ')
            .Select(static word => int.Parse(word, CultureInfo.InvariantCulture)).ToArray();
        var count = arguments is [var requestedCount, ..] ? requestedCount : 200;
        var seed = arguments is [_, var first] ? first : TestSeed.Value;
        var failures = new List<string>();
        var fuzz = new FileFuzz(failures.Add);

        await fuzz.RunAsync(seed, count);

        output.WriteLine($"{count} iterations starting at seed {seed}: {fuzz.Summary}");
        Assert.True(failures.Count == 0, string.Join('\n', failures.Take(20)));
    }
}
