using System.Text;
using Microsoft.Data.Sqlite;
using Raft.TestKit;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Documentation;

/// <summary>The example of an on-disk state machine, from docs/guide/low-level-state-machines.md.</summary>
public sealed class VisitsExample
{
    [Fact]
    public void The_visits_survive_a_transfer_and_a_restart()
    {
        using var directory = new TemporaryDirectory();

        // docs/guide/state-on-disk.md: group
        var group = new RaftTestGroup(3, () => new Visits()) { StateDirectory = directory.Path };
        group.Apply("/home");
        group.Kill("n3");
        group.Apply("/home");
        group.WaitForAgreement();
        group.TakeSnapshot("n1");
        group.TakeSnapshot("n2");

        // The second visit has been compacted from both logs, so n3 receives the leader's state.
        group.Start("n3");
        group.WaitForAgreement();
        Assert.Equal(2L, group.ReadFrom("n3", "/home"));

        // n1 resumes from its own files, and applies no command twice.
        group.Apply("/home");
        group.Advance(TimeSpan.FromSeconds(1));
        group.Restart("n1");
        group.WaitForAgreement();
        Assert.Equal(3L, group.ReadFrom("n1", "/home"));

        // docs/guide/state-on-disk.md: end
        group.Servers.ToList().ForEach(group.Kill);
    }

    /// <summary>The trigger does what <c>INSERT OR ROLLBACK</c> does on a conflict.</summary>
    [Fact]
    public void A_rollback_of_the_whole_transaction_never_advances_the_bookmark()
    {
        using var directory = new TemporaryDirectory();
        using (var visits = new Visits())
        {
            visits.Open(directory.Path);
            visits.Commit(new byte[] { 1 });
            using var schema = new SqliteConnection($"Data Source={directory["visits.db"]};Pooling=False");
            schema.Open();
            using var trigger = new SqliteCommand(
                "CREATE TRIGGER bad BEFORE INSERT ON visit WHEN NEW.page = '/bad' BEGIN SELECT RAISE(ROLLBACK, 'no'); END",
                schema);
            trigger.ExecuteNonQuery();
            Visit(visits, "/acknowledged");

            // A state machine that refuses a command would catch a SqliteException, and continue.
            var conflict = Record.Exception(() => Visit(visits, "/bad"));
            _ = Record.Exception(() => Visit(visits, "/later"));
            _ = Record.Exception(() => visits.Commit(new byte[] { 2 }));

            using var reopened = new Visits();
            Assert.Equal([1], reopened.Open(directory.Path).ToArray());
            Assert.Equal(0L, reopened.Query("/later"));
            Assert.IsType<InvalidOperationException>(conflict);
        }

        static void Visit(Visits visits, string page) => visits.Apply(new Command(1, 1, default, page, default, 0));
    }

    // docs/guide/state-on-disk.md: state machine
    public sealed class Visits : IDurableStateMachine
    {
        private SqliteConnection _database = new();

        public ReadOnlyMemory<byte> Open(string directory)
        {
            var file = new SqliteConnectionStringBuilder { DataSource = Path.Combine(directory, "visits.db") };
            _database = new SqliteConnection($"{file};Pooling=False");
            _database.Open();
            Execute("""
                PRAGMA journal_mode = wal; PRAGMA synchronous = full; PRAGMA fullfsync = on; PRAGMA wal_checkpoint;
                CREATE TABLE IF NOT EXISTS visit (page TEXT PRIMARY KEY, count INTEGER);
                CREATE TABLE IF NOT EXISTS bookmark (id INTEGER PRIMARY KEY, bytes BLOB);
                BEGIN;
                """);
            return (byte[]?)Run("SELECT bytes FROM bookmark");
        }

        public object? Apply(in Command command) => command.Value is string page
            ? Run("INSERT INTO visit VALUES ($1, 1) ON CONFLICT DO UPDATE SET count = count + 1 RETURNING count", page)
            : "refused: a command is the name of a page";

        public object? Query(object query) => Run("SELECT count FROM visit WHERE page = $1", query) ?? 0L;

        public void Commit(ReadOnlyMemory<byte> bookmark) =>
            Run("REPLACE INTO bookmark VALUES (1, $1); COMMIT; BEGIN", bookmark.ToArray());

        public void Sync()
        {
            // With synchronous = full, every commit is fsynced. Open has synced the commits of an earlier process.
        }

        public IStateMachineSnapshot TakeSnapshot() => new View(new SqliteConnection(_database.ConnectionString));

        public IStateMachineRestore BeginRestore()
        {
            Run("DELETE FROM visit");
            return new Restore(this);
        }

        public void Dispose() => _database.Dispose();

        // Some errors roll back the whole transaction, and with it earlier commands. No statement may run after that.
        private object? Run(string sql, params object[] values)
        {
            RequireTransaction();
            try
            {
                return Execute(sql, values);
            }
            catch (SqliteException failure)
            {
                RequireTransaction(failure);
                throw;
            }
        }

        private void RequireTransaction(SqliteException? cause = null)
        {
            if (SQLitePCL.raw.sqlite3_get_autocommit(_database.Handle) != 0)
            {
                throw new InvalidOperationException("SQLite rolled back all commands since the last commit", cause);
            }
        }

        private object? Execute(string sql, params object[] values)
        {
            using var command = new SqliteCommand(sql, _database);
            command.Parameters.AddRange(values.Select((value, index) => new SqliteParameter($"${index + 1}", value)));
            using var rows = command.ExecuteReader();
            var first = rows.Read() ? rows[0] : null;
            while (rows.Read() || rows.NextResult())
            {
                // Run every statement to completion, so that a failure throws.
            }

            return first;
        }

        private sealed class View : IStateMachineSnapshot
        {
            private readonly SqliteCommand _select;
            private readonly SqliteDataReader _rows;

            // Start the read here rather than in Blocks, so that it sees no later commit.
            public View(SqliteConnection reader)
            {
                reader.Open();
                _select = new SqliteCommand("SELECT json_array(page, count) FROM visit", reader);
                _rows = _select.ExecuteReader();
            }

            public IEnumerable<ReadOnlyMemory<byte>> Blocks()
            {
                while (_rows.Read())
                {
                    yield return Encoding.UTF8.GetBytes(_rows.GetString(0));
                }
            }

            public void Dispose() => _select.Connection?.Dispose();
        }

        private sealed class Restore(Visits visits) : IStateMachineRestore
        {
            private bool _isComplete;

            public void Add(ReadOnlyMemory<byte> block) =>
                visits.Run("INSERT INTO visit VALUES ($1 ->> 0, $1 ->> 1)", Encoding.UTF8.GetString(block.Span));

            public void Check()
            {
            }

            public void Complete() => _isComplete = true;

            public void Dispose()
            {
                if (!_isComplete)
                {
                    visits.Run("ROLLBACK; BEGIN");
                }
            }
        }
    }

    // docs/guide/state-on-disk.md: end
}
