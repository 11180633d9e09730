using Raft.Actors.Storage;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Storage;

/// <summary>Tests startup from a data directory that was copied, moved or restored from a backup.</summary>
public sealed class DataOriginTests : IDisposable
{
    private static readonly ServerId N1 = new("n1");

    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(StorageProvider.Sqlite)]
    [InlineData(StorageProvider.Files)]
    internal void Copied_directory_is_rejected_and_the_original_is_accepted(StorageProvider journal)
    {
        Start("data", journal);
        Start("data", journal);
        DirectoryCopy.Create(_directory["data"], _directory["copy"]);
        var refusal = Assert.Throws<RaftConfigurationException>(() => Start("copy", journal));
        Assert.Contains($"{_directory["copy", "kv", "n1"]} is a copy: ", refusal.Message, StringComparison.Ordinal);
        Assert.Contains("move the directory aside", refusal.Message, StringComparison.Ordinal);
        Start("data", journal);
    }

    [Fact]
    public void Copied_directory_is_accepted_after_its_origin_file_is_deleted()
    {
        Start("data", StorageProvider.Sqlite);
        DirectoryCopy.Create(_directory["data"], _directory["copy"]);
        File.Delete(_directory["copy", "kv", "n1", "origin"]);
        Start("copy", StorageProvider.Sqlite);
        Start("copy", StorageProvider.Sqlite);
    }

    /// <summary>Replaces the journal with a new file of the same name, as rsync and tar do.</summary>
    [Fact]
    public void Journal_replaced_by_a_backup_is_rejected()
    {
        Start("data", StorageProvider.Sqlite);
        var journal = _directory["data", "kv", "n1", "journal.db"];
        File.Copy(journal, journal + ".backup");
        Start("data", StorageProvider.Sqlite);
        File.Move(journal + ".backup", journal, overwrite: true);
        DirectoryCopy.ResetCreationTime(journal);
        var refusal = Assert.Throws<RaftConfigurationException>(() => Start("data", StorageProvider.Sqlite));
        Assert.Contains("is a copy: journal.db was created at ", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Renamed_directory_is_accepted()
    {
        Start("data", StorageProvider.Sqlite);
        Directory.Move(_directory["data"], _directory["moved"]);
        Start("moved", StorageProvider.Sqlite);
    }

    [Fact]
    public void Directory_without_its_journal_is_treated_as_empty()
    {
        Start("data", StorageProvider.Sqlite);
        foreach (var file in Directory.EnumerateFiles(_directory["data", "kv", "n1"], "*.db*"))
        {
            File.Delete(file);
        }

        Start("data", StorageProvider.Sqlite);
        Start("data", StorageProvider.Sqlite);
    }

    [Fact]
    public void Directory_without_an_origin_file_is_accepted_and_gets_one()
    {
        Start("data", StorageProvider.Files);
        File.Delete(_directory["data", "kv", "n1", "origin"]);
        Start("data", StorageProvider.Files);
        Assert.True(File.Exists(_directory["data", "kv", "n1", "origin"]));
    }

    [Fact]
    public void Writing_to_a_file_does_not_change_its_creation_time()
    {
        var path = Path.Combine(Directory.CreateDirectory(_directory["plain"]).FullName, "file");
        File.WriteAllText(path, "one");
        var creationTime = FileCreationTime.Of(path);
        File.AppendAllText(path, "two");
        File.SetLastWriteTimeUtc(path, new DateTime(2001, 2, 3, 4, 5, 6, DateTimeKind.Utc));
        Assert.NotNull(creationTime);
        Assert.Equal(creationTime, FileCreationTime.Of(path));
        Assert.Null(FileCreationTime.Of(path + ".missing"));
    }

    [Theory]
    [InlineData(StorageProvider.Sqlite)]
    [InlineData(StorageProvider.Files)]
    internal void With_NTFS_tunnelling_the_original_is_accepted_and_a_copy_is_rejected(StorageProvider journal)
    {
        Start("data", journal);
        var origin = Tunnelled("data", static () => "2001-02-03T04:05:06.0000000Z");

        origin.Record();

        origin.Check();
        Assert.Matches(@"\Aorigin \S+\njournal\.db \S+\n\z", File.ReadAllText(_directory["data", "kv", "n1", "origin"]));
        DirectoryCopy.Create(_directory["data"], _directory["copy"]);
        Assert.Throws<RaftConfigurationException>(() => Start("copy", journal));
    }

    [Fact]
    public void With_NTFS_tunnelling_a_crash_after_the_rename_leaves_the_original_accepted_and_a_copy_rejected()
    {
        Start("data", StorageProvider.Files);

        Assert.Throws<IOException>(Tunnelled("data", static () => throw new IOException("crash")).Record);

        Tunnelled("data", static () => "2001-02-03T04:05:06.0000000Z").Check();
        DirectoryCopy.Create(_directory["data"], _directory["copy"]);
        Assert.Throws<RaftConfigurationException>(() => Start("copy", StorageProvider.Files));
        Start("data", StorageProvider.Files);
    }

    /// <summary>
    /// Simulates NTFS file system tunnelling: any file named <c>origin</c> inherits the creation time of an earlier file with
    /// that name.
    /// </summary>
    private DataOrigin Tunnelled(string name, Func<string> inherited) =>
        new(_directory[name, "kv", "n1"], JournalDirectory.DatabaseFileName)
        {
            HasTunnelling = true,
            CreationTimeOf = path => Path.GetFileName(path) == "origin" ? inherited() : FileCreationTime.Of(path),
        };

    private void Start(string name, StorageProvider journal) =>
        RaftStorage.Open(new RaftStorageSettings { Directory = _directory[name], Provider = journal }, N1, "kv").Dispose();
}
