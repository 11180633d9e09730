namespace Raft.Sql.Tables;

/// <summary>
/// The DDL of the tables that Akka.Persistence.Sql reads and writes. A test compares these columns with those that the
/// plugin's <c>auto-initialize</c> creates.
/// </summary>
/// <remarks>
/// We do not use <c>auto-initialize</c> because it creates two more indexes per table (each costs a page write per commit,
/// and recovery uses neither), takes an exclusive lock on a shared PostgreSQL table at every start, and fails if two
/// processes create the tables concurrently.
/// </remarks>
internal static class TableSchema
{
    // Recovery reads through the unique index. The index also fences writers: if two writers share a persistence ID, the
    // second one to write a sequence number fails.
    public const string SqliteJournal = $"""
        CREATE TABLE IF NOT EXISTS {JournalTable.Name} (
            ordering        INTEGER       NOT NULL PRIMARY KEY AUTOINCREMENT,
            created         INTEGER       NOT NULL,
            deleted         Bit           NOT NULL,
            persistence_id  NVarChar(255) NOT NULL,
            sequence_number INTEGER       NOT NULL,
            message         VarBinary     NOT NULL,
            tags            NVarChar(100) NULL,
            manifest        NVarChar(500) NULL,
            identifier      INTEGER       NULL,
            writer_uuid     NVarChar(128) NULL);
        CREATE UNIQUE INDEX IF NOT EXISTS {JournalTable.Name}_uq
            ON {JournalTable.Name} (persistence_id, sequence_number);
        """;

    public const string SqliteSnapshots = $"""
        CREATE TABLE IF NOT EXISTS {SnapshotTable.Name} (
            persistence_id  NVarChar(255) NOT NULL,
            sequence_number INTEGER       NOT NULL,
            created         INTEGER       NOT NULL,
            snapshot        VarBinary     NULL,
            manifest        NVarChar(500) NULL,
            serializer_id   INTEGER       NULL,
            PRIMARY KEY (persistence_id, sequence_number));
        """;

    public const string Postgres = $"""
        CREATE TABLE IF NOT EXISTS {JournalTable.Name} (
            ordering        bigint GENERATED ALWAYS AS IDENTITY PRIMARY KEY,
            created         bigint  NOT NULL,
            deleted         boolean NOT NULL,
            persistence_id  text    NOT NULL,
            sequence_number bigint  NOT NULL,
            message         bytea   NOT NULL,
            tags            text    NULL,
            manifest        text    NULL,
            identifier      integer NULL,
            writer_uuid     text    NULL,
            CONSTRAINT {JournalTable.Name}_uq UNIQUE (persistence_id, sequence_number));
        CREATE TABLE IF NOT EXISTS {SnapshotTable.Name} (
            persistence_id  text    NOT NULL,
            sequence_number bigint  NOT NULL,
            created         bigint  NOT NULL,
            snapshot        bytea   NULL,
            manifest        text    NULL,
            serializer_id   integer NULL,
            PRIMARY KEY (persistence_id, sequence_number));
        CREATE TABLE IF NOT EXISTS {JournalOwnerTable.Name} (
            persistence_id  text    NOT NULL PRIMARY KEY,
            token           uuid    NOT NULL,
            process         text    NOT NULL);
        """;
}
