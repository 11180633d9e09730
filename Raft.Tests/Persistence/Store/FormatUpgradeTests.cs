using Raft.Actors.StateMachine;
using Raft.Persistence.Messages;
using Raft.Persistence.Migration;
using Raft.Persistence.Store.Sqlite;
using Raft.TestKit.World;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Persistence.Store.Replica;

namespace Raft.Tests.Persistence.Store;

/// <summary>
/// Tests the upgrade of the entity database from file format 1. <see cref="Processes.RecordedReleaseTests"/> runs it on files
/// from release 0.1.0.
/// </summary>
public sealed class FormatUpgradeTests : IDisposable
{
    private readonly Replica _source = new(new StoreLimits(Cleaning: 0, CleaningFactor: 0));
    private readonly TemporaryDirectory _old = new();

    [Fact]
    public void Upgrade_resumes_at_the_next_step_after_a_crash_at_any_step()
    {
        var entities = new RandomEntities(SeededRandom.Stream(1, "upgrade"));
        while (entities.Log.Count < 60)
        {
            entities.GenerateCommand();
        }

        entities.CatchUp(_source);
        WriteOld();
        var steps = Upgrade(_old.Path).Steps().Select(totals => (Totals: totals, Files: StateFiles.Read(_old.Path))).ToList();

        Assert.InRange(steps.Count, 10, 100);
        Assert.All(steps.Index(), crash =>
        {
            using var resumed = new Replica(prepare: directory =>
            {
                StateFiles.Write(directory, crash.Item.Files);
                var remaining = steps.Skip(Math.Min(crash.Index + 1, steps.Count - 1)).Select(static step => step.Totals);
                Assert.Equal(remaining, Upgrade(directory).Steps().ToList());
            });
            entities.Check(resumed);
            Assert.Equal((_source.Applied, _source.Canonical()), (resumed.Applied, resumed.Canonical()));
            Assert.Empty(Directory.GetDirectories(resumed.Directory.Path));
        });
    }

    [Fact]
    public void Interrupted_upgrade_starts_over_if_the_old_version_has_run_since()
    {
        _source.Apply(Append("a", 0, 100));
        WriteOld();
        _ = Upgrade(_old.Path).Steps().First();
        _source.Apply(new DeleteEvents("a", 50));
        File.Delete(_old[Schema.FileName]);
        WriteOld();

        using var upgraded = OpenOld();

        Assert.Equal(_source.Blocks(), upgraded.Blocks());
    }

    [Fact]
    public void Corrupt_copy_from_an_interrupted_upgrade_is_not_treated_as_state_corruption()
    {
        _source.Apply(Append("a", 0, 100));
        WriteOld();
        _ = Upgrade(_old.Path).Steps().First();
        var copy = _old[FormatUpgrade.Folder, Schema.FileName];
        File.WriteAllBytes(copy, new byte[new FileInfo(copy).Length]);

        Assert.Throws<IOException>(Upgrade(_old.Path).Run);

        using var upgraded = OpenOld();
        Assert.Equal(_source.Blocks(), upgraded.Blocks());
    }

    [Fact]
    public void Upgrade_without_enough_disk_space_fails_and_leaves_the_file_unchanged()
    {
        _source.Apply(Append("a", 0, 100, 1000));
        WriteOld();
        var before = File.ReadAllBytes(_old[Schema.FileName]);

        var error = Assert.Throws<IOException>(new FormatUpgrade(_old.Path, new()) { FreeBytes = static () => 1000 }.Run);

        Assert.Contains("the disk has 1000", error.Message, StringComparison.Ordinal);
        Assert.Equal(before, File.ReadAllBytes(_old[Schema.FileName]));
    }

    [Theory]
    [InlineData("UPDATE event SET number = 7 WHERE position = 3")]
    [InlineData("UPDATE event SET number = -1 WHERE position = 1")]
    [InlineData("UPDATE event SET previous = 1 WHERE position = 4")]
    [InlineData("UPDATE event SET entity = 3 WHERE position = 4")]
    [InlineData("UPDATE event SET tags = x'ff' WHERE position = 4")]
    [InlineData("UPDATE event SET writer = x'ff' WHERE position = 4")]
    [InlineData("DELETE FROM event WHERE position = 3")]
    [InlineData("DELETE FROM event WHERE position = 5")]
    [InlineData("DELETE FROM entity")]
    [InlineData("DELETE FROM word")]
    public void Upgrade_reports_inconsistent_rows_as_corruption(string damage)
    {
        _source.Apply(Append("a", 0, 5));
        WriteOld(damage);

        Assert.Throws<StateDamagedException>(OpenOld);
    }

    [Fact]
    public void Upgrade_rebuilds_damaged_indexes()
    {
        _source.Apply(Append("a", 0, 300));
        WriteOld("DELETE FROM tagged WHERE position = 2; UPDATE milestone SET position = 1");

        using var upgraded = OpenOld();

        Assert.Equal(300, upgraded.Ask<EventPage>(new ReadEvents("t", 0, 300, 1 << 20)).Events.Length);
        Assert.Equal(300, upgraded.Ask<HistoryPage>(new ReadHistory("a", 1, 300, 300, 1 << 20)).Events.Length);
    }

    [Fact]
    public void Format_1_backup_is_restorable_unless_its_structure_is_damaged()
    {
        _source.Apply(Append("an entity", 0, 5));
        WriteOld();
        var file = _old["backup.db"];
        StateFiles.RunPlain(_old[Schema.FileName], $"VACUUM INTO '{file}'");

        using (var backup = new BackupFile(file))
        {
            Assert.Equal(5, backup.Commands().Sum(static command => command.Events.Length));
        }

        var bytes = File.ReadAllBytes(file);
        bytes.AsSpan(^Schema.PageBytes..).Clear();
        File.WriteAllBytes(file, bytes);
        var damage = Assert.Throws<InvalidDataException>(() => new BackupFile(file));
        Assert.Contains("is damaged", damage.Message, StringComparison.Ordinal);
    }

    public void Dispose()
    {
        _source.Dispose();
        _old.Dispose();
    }

    private static FormatUpgrade Upgrade(string directory) => new(directory, new StoreLimits()) { BatchWeight = 2000 };

    private void WriteOld(string change = "")
    {
        _source.Commit();
        StateFiles.WriteFormat1(_source, _old.Path, change);
    }

    private Replica OpenOld() => new(prepare: directory => StateFiles.Write(directory, StateFiles.Read(_old.Path)));
}
