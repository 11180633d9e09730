using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes.Upgrades;

/// <summary>Tests that the current build reads all that each release has stored for test/Applications/depot.</summary>
public sealed class RecordedDepotTests
{
    public static TheoryData<string> Versions => [.. RecordedRelease.Versions];

    public static TheoryData<string, string> Cases(params string[] kinds)
    {
        var cases = new TheoryData<string, string>();
        foreach (var version in RecordedRelease.Versions)
        {
            Array.ForEach(kinds, kind => cases.Add(version, kind));
        }

        return cases;
    }

    [Theory]
    [MemberData(nameof(Cases), new object[] { new[] { "files", "sqlite" } })]
    public async Task Server_that_a_release_left_at_a_kill_starts_with_all_its_data(string version, string provider)
    {
        using var directory = new TemporaryDirectory();
        var recording = DepotRecording.Of(version);

        await new DepotReader(recording).OpenServerAsync(provider, directory);

        // The group is still at the level of the recorded release, which must be able to start from these files.
        var (written, recorded) = (await StoredSamples.OfDirectoryAsync(directory.Path), await StoredSamples.OfAsync(recording));
        Assert.Empty(written.Unclaimed);
        Assert.Subset(recorded.Versions, written.Versions);
    }

    [Theory]
    [MemberData(nameof(Cases), new object[] { new[] { "plain", "compressed", "encrypted" } })]
    public Task Backup_of_a_release_restores_all_its_data(string version, string kind) =>
        new DepotReader(DepotRecording.Of(version)).RestoreBackupAsync(kind);

    [Theory]
    [MemberData(nameof(Cases), new object[] { new[] { "compressed", "encrypted" } })]
    public async Task Archive_of_a_release_restores_all_its_data(string version, string kind)
    {
        using var directory = new TemporaryDirectory();

        await new DepotReader(DepotRecording.Of(version)).RestoreArchiveAsync(kind, directory);

        // This cluster is new, so it has written the newest formats.
        Assert.Empty((await StoredSamples.OfDirectoryAsync(directory.Path)).Unclaimed);
    }

    [Theory]
    [MemberData(nameof(Versions))]
    public Task Table_export_of_a_release_imports_all_its_rows(string version) =>
        new DepotReader(DepotRecording.Of(version)).ImportTablesAsync();
}

/// <summary>The part of <see cref="RecordedDepotTests"/> that needs PostgreSQL.</summary>
[Collection(PostgresGroup.Name)]
public sealed class RecordedPostgresTests(PostgresFixture postgres)
{
    [PostgresFact]
    public async Task Server_that_a_release_left_at_a_kill_starts_with_all_its_data()
    {
        foreach (var version in RecordedRelease.Versions)
        {
            using var directory = new TemporaryDirectory();
            await new DepotReader(DepotRecording.Of(version)).OpenServerAsync("postgres", directory, postgres.CreateDatabase());
        }
    }
}
