using Raft.Sql.Sqlite;
using Raft.Sql.Tables;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Sql.Sqlite;

public sealed class SqliteDatabaseTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    [Fact]
    public void Prepared_database_is_readable_and_leaves_no_WAL_files_after_release()
    {
        var database = new SqliteDatabase(_directory["journal.db"]);

        database.Prepare(TableSchema.SqliteJournal);
        database.CheckReadable(isStrictlyReadOnly: false);
        database.Release();
        database.CheckReadable(isStrictlyReadOnly: true);

        Assert.True(File.Exists(database.File));

        // Closing the last connection checkpoints the write-ahead log and deletes it.
        Assert.Equal([database.File], Directory.GetFiles(_directory.Path));
    }

    [Fact]
    public void CheckReadable_does_not_create_a_missing_database()
    {
        new SqliteDatabase(_directory["journal.db"]).CheckReadable(isStrictlyReadOnly: false);

        Assert.Empty(Directory.GetFiles(_directory.Path));
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void File_that_is_not_a_database_is_named_in_the_error(bool isStrictlyReadOnly)
    {
        var database = new SqliteDatabase(_directory["journal.db"]);
        File.WriteAllText(database.File, string.Join('\n', Enumerable.Repeat("somebody's notes", 100)));

        var refused = Assert.Throws<RaftConfigurationException>(() => database.CheckReadable(isStrictlyReadOnly));

        Assert.StartsWith($"{database.File} cannot be used (", refused.Message, StringComparison.Ordinal);
        Assert.Throws<RaftConfigurationException>(() => database.Prepare(TableSchema.SqliteJournal));
        database.Release();
    }

    public void Dispose() => _directory.Dispose();
}
