using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>Tests that every build can read the data of every release (docs/internals/testing.md, Recorded releases).</summary>
[Collection(ProcessGroup.WaitingCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class RecordedReleaseTests(ITestOutputHelper output)
{
    /// <summary>
    /// The current build is recorded on every run, so that recording is known to work on the day of a release.
    /// </summary>
    [Fact]
    [Trait("Category", ProcessGroup.Smoke)]
    public async Task Current_build_reads_its_own_data_and_that_of_every_release()
    {
        using var fresh = new TemporaryDirectory();
        await new RecordedRelease(fresh.Path, output).RecordAsync();

        foreach (var folder in Directory.GetDirectories(RecordedRelease.Root).Append(fresh.Path))
        {
            output.WriteLine($"reading {folder}");
            await new RecordedRelease(folder, output).ReadAsync();
        }

        if (Environment.GetEnvironmentVariable("RAFT_TEST_RECORD_RELEASE") == "1")
        {
            var kept = Path.Combine(RecordedRelease.Root, Capabilities.LocalVersion.Split('+')[0]);
            Assert.False(Directory.Exists(kept), $"{kept} already exists; delete it first, unless that version is tagged");
            Directory.CreateDirectory(kept);
            Array.ForEach(Directory.GetFiles(fresh.Path), file => File.Copy(file, Path.Combine(kept, Path.GetFileName(file))));
        }
    }
}
