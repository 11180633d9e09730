using Raft.Actors.Protocol.Stored;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes.Upgrades;

/// <summary>Tests that every build can read the data of every release (docs/internals/recorded-releases.md).</summary>
[Collection(ProcessGroup.WaitingCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class RecordedReleaseTests(ITestOutputHelper output)
{
    /// <summary>"1" for the current build, or the version of an earlier release; null to keep no recording.</summary>
    private static string? ReleaseToRecord => Environment.GetEnvironmentVariable("RAFT_TEST_RECORD_RELEASE");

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

        if (ReleaseToRecord == "1")
        {
            Keep(fresh, Path.Combine(RecordedRelease.Root, Release.Current.Version));
        }
    }

    [PostgresFact]
    public async Task Current_build_reads_a_fresh_recording_of_the_depot()
    {
        var release = SelectRelease();
        using var fresh = new TemporaryDirectory();
        var recording = new DepotRecording(fresh.Path);
        using (var recorder = new DepotRecorder(release, recording, output))
        {
            await recorder.RecordAsync();
        }

        if (ReleaseToRecord is not null)
        {
            Keep(fresh, DepotRecording.Of(release.Version).Folder);
        }

        var samples = await StoredSamples.OfAsync(recording);
        Assert.Empty(samples.Unclaimed);
        if (ReleaseToRecord is null or "1")
        {
            // This release's recording must have whatever the earlier ones lack.
            var earlier = await Task.WhenAll(RecordedRelease.Versions.Select(DepotRecording.Of).Select(StoredSamples.OfAsync));
            var written = StoredFormats.All.Select(static format => (format, (int)format.Newest));
            Assert.Empty(written.Except(earlier.Append(samples).SelectMany(static found => found.Versions)));
        }

        using var postgres = new PostgresFixture();
        foreach (var provider in DepotRecording.Providers)
        {
            using var directory = new TemporaryDirectory();
            await new DepotReader(recording).OpenServerAsync(provider, directory, postgres.CreateDatabase());
        }
    }

    [Fact]
    public async Task Current_build_reads_a_fresh_recording_of_the_situations_of_the_depot()
    {
        var release = SelectRelease();
        using TemporaryDirectory fresh = new(), directory = new();
        var recording = new DepotRecording(fresh.Path);
        using (var recorder = new DepotSituationRecorder(release, recording, output))
        {
            await recorder.RecordAsync();
        }

        if (ReleaseToRecord is not null)
        {
            Keep(fresh, DepotRecording.Of(release.Version).Folder);
        }

        Assert.Empty((await StoredSamples.OfAsync(recording)).Unclaimed);
        var reader = new DepotReader(recording);
        await reader.OpenServerAsync(DepotRecording.FirstLevel, directory);
        await reader.InitializeWaitingServerAsync();
        await reader.UndoRestoreAsync();
    }

    [Fact]
    public async Task Current_build_reads_a_fresh_recording_of_Hyperion_commands()
    {
        using var fresh = new TemporaryDirectory();
        await RecordedHyperion.RecordAsync(fresh.Path);

        await RecordedHyperion.ReadAsync(fresh.Path);

        if (ReleaseToRecord == "1")
        {
            Keep(fresh, Path.Combine(RecordedRelease.Root, Release.Current.Version));
        }
    }

    private static Release SelectRelease() => ReleaseToRecord is null or "1" ? Release.Current : Release.Build(ReleaseToRecord);

    /// <summary>Copies a recording into the repository. It fails rather than replace a file.</summary>
    private static void Keep(TemporaryDirectory fresh, string folder)
    {
        Directory.CreateDirectory(folder);
        Array.ForEach(Directory.GetFiles(fresh.Path), file => File.Copy(file, Path.Combine(folder, Path.GetFileName(file))));
    }
}
