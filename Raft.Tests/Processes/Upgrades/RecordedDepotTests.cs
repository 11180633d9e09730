using Raft.Actors.Protocol.Stored;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes.Upgrades;

/// <summary>Tests that the current build reads all that each release has stored for test/Applications/depot.</summary>
public sealed class RecordedDepotTests
{
    public static TheoryData<string> Versions => [.. RecordedRelease.Versions];

    /// <summary>The versions after the first, whose recordings have more parts.</summary>
    public static TheoryData<string> LaterVersions => [.. RecordedRelease.Versions.Except([RecordedRelease.FirstVersion])];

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

        // 0.3.0 has no record of the archive, and 0.4.0 no lists of groups and dictionaries. They ignore those files.
        recorded.Versions.Add((StoredFormats.ArchiveRecord, StoredFormats.ArchiveRecord.Oldest));
        recorded.Versions.Add((StoredFormats.GroupList, StoredFormats.GroupList.Oldest));
        recorded.Versions.Add((StoredFormats.DictionaryList, StoredFormats.DictionaryList.Oldest));
        Assert.Subset(recorded.Versions, written.Versions);
    }

    [Theory]
    [MemberData(nameof(LaterVersions))]
    public async Task Server_whose_upgrade_a_release_has_not_finished_stays_at_level_1_with_all_its_data(string version)
    {
        using var directory = new TemporaryDirectory();

        await new DepotReader(DepotRecording.Of(version)).OpenServerAsync(DepotRecording.FirstLevel, directory);

        var written = await StoredSamples.OfDirectoryAsync(directory.Path);
        Assert.Empty(written.Unclaimed);
        Assert.All(written.Versions, static sample => Assert.Equal(sample.Format.WrittenAt(GroupLevel.First), sample.Version));
    }

    [Theory]
    [MemberData(nameof(LaterVersions))]
    public Task New_groups_of_a_release_keep_waiting_and_serve_after_init(string version) =>
        new DepotReader(DepotRecording.Of(version)).InitializeWaitingServerAsync();

    [Theory]
    [MemberData(nameof(LaterVersions))]
    public Task States_that_a_release_saved_before_a_restore_undo_it(string version) =>
        new DepotReader(DepotRecording.Of(version)).UndoRestoreAsync();

    [UnixTheory(SkipReason.TimeZoneNames)]
    [MemberData(nameof(LaterVersions))]
    public Task Timers_of_a_release_outside_UTC_keep_their_next_runs(string version) =>
        new DepotReader(DepotRecording.Of(version)).CheckZonedTimersAsync();

    [Theory]
    [MemberData(nameof(LaterVersions))]
    public Task Hyperion_commands_of_a_release_replay_with_their_values(string version) =>
        RecordedHyperion.ReadAsync(Path.Combine(RecordedRelease.Root, version));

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
