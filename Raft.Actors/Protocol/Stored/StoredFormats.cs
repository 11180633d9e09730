using System.Reflection;

namespace Raft.Actors.Protocol.Stored;

/// <summary>
/// Lists every format that the packages store, with the oldest version that this release reads and the one that it writes. Each
/// summary names the code that has the layout. A version that has been released never changes, and stays readable
/// (docs/internals/protocol-changes.md, How to change a stored format).
/// </summary>
internal static class StoredFormats
{
    // A server's directory.

    /// <summary>FormatMarker; the number is in the name of a file. Raise it with any other format of this section.</summary>
    public static readonly StoredFormat Directory = new("a server's directory", oldest: 15, written: 15);

    /// <summary>SegmentHeader, RecordHeader, EventCodec and ReusedFile.</summary>
    public static readonly StoredFormat JournalSegment = new("a segment of the journal", oldest: 2, written: 2);

    /// <summary>ConfirmedMark.</summary>
    public static readonly StoredFormat ConfirmedMark =
        new("the mark of confirmed events", oldest: 1, written: 1) { IsImplicit = true };

    /// <summary>ChunkFolder.</summary>
    public static readonly StoredFormat ChunkFile =
        new("the file of a snapshot's chunk", oldest: 1, written: 1) { IsImplicit = true };

    /// <summary>DataOrigin.</summary>
    public static readonly StoredFormat Origin =
        new("the record of a directory's origin", oldest: 1, written: 1) { IsImplicit = true };

    /// <summary>GroupList. A release that does not know the file leaves it alone.</summary>
    public static readonly StoredFormat GroupList =
        new("the list of a server's groups", oldest: 1, written: 1) { IsImplicit = true };

    /// <summary>DictionaryLists in Raft.Hosting. A release that does not know the file leaves it alone.</summary>
    public static readonly StoredFormat DictionaryList =
        new("the list of a group's dictionaries", oldest: 1, written: 1) { IsImplicit = true };

    /// <summary>DatabaseMarker.</summary>
    public static readonly StoredFormat DatabaseMarker =
        new("the marker of a PostgreSQL journal", oldest: 1, written: 1) { IsImplicit = true };

    /// <summary>TableSchema and PostgresLock in Raft.Sql, for SQLite and PostgreSQL.</summary>
    public static readonly StoredFormat SqlTables =
        new("the tables of a SQL journal", oldest: 1, written: 1) { IsImplicit = true };

    /// <summary>ReplicaFiles.</summary>
    public static readonly StoredFormat ReplicaMarks = new("the marks of a replica", oldest: 3, written: 3);

    /// <summary>DurableUpload.</summary>
    public static readonly StoredFormat RestoreUpload =
        new("the upload of a restore", oldest: 1, written: 1) { IsImplicit = true };

    /// <summary>ArchiveRecordFile in Raft.Backups. A server that cannot read this hint starts without it.</summary>
    public static readonly StoredFormat ArchiveRecord =
        new("a server's record of the log archive", oldest: 1, written: 1) { IsImplicit = true };

    // The log.

    /// <summary>JournalFormat, with the entries of EntryFormat.</summary>
    public static readonly StoredFormat JournalEvent = new("a journal event", oldest: 9, written: 9);

    /// <summary>ConfigurationCodec. Version 6 has a level (LevelFormat).</summary>
    public static readonly StoredFormat Configuration = new("a configuration", oldest: 5, written: [5, 6]);

    /// <summary>SessionLimits.</summary>
    public static readonly StoredFormat SessionLimits = new("a session limits record", oldest: 2, written: 2);

    /// <summary>RestoreFormat.</summary>
    public static readonly StoredFormat RestoreStep = new("a restore step", oldest: 3, written: 3);

    /// <summary>SkippedEntry.</summary>
    public static readonly StoredFormat Skip = new("a skip entry", oldest: 1, written: 1);

    /// <summary>IntegrityFormat, also for witnesses.</summary>
    public static readonly StoredFormat IntegrityEntry =
        new("an entry of a consistency check", oldest: 1, written: 1) { IsImplicit = true };

    /// <summary>SessionFormat.</summary>
    public static readonly StoredFormat Erasure =
        new("an entry that erases results", oldest: 1, written: 1) { IsImplicit = true };

    /// <summary>ClockFormat, from level 4 on.</summary>
    public static readonly StoredFormat Clocks =
        new("an entry's record of the voters' clocks", oldest: 1, written: 1) { IsImplicit = true };

    /// <summary>The folder Payloads. Also the commands and results of locks, which are such objects.</summary>
    public static readonly StoredFormat Payload = new("an application's object", oldest: 1, written: 1) { IsImplicit = true };

    /// <summary>LinkFormat, and TransactionFormat in Raft.Tables.</summary>
    public static readonly StoredFormat Transaction = new("a transaction", oldest: 4, written: 4);

    /// <summary>KeyValueCommandCodec and its kin in Raft.Collections.</summary>
    public static readonly StoredFormat KeyCommand = new("a command of a key-value store", oldest: 2, written: 2);

    /// <summary>KeyValueResult in Raft.Collections. Sessions retain results.</summary>
    public static readonly StoredFormat KeyResult = new("a result of a key-value store", oldest: 2, written: 2);

    /// <summary>EntityCodec in Raft.Persistence.</summary>
    public static readonly StoredFormat EntityMessage = new("a message of the entities", oldest: 2, written: 2);

    // Snapshots and states.

    /// <summary>SnapshotFormat, with the snapshot's descriptor. Version 10 has a level.</summary>
    public static readonly StoredFormat SnapshotEvent = new("the journal event of a snapshot", oldest: 9, written: [9, 10]);

    /// <summary>SnapshotFormat.</summary>
    public static readonly StoredFormat SnapshotChunk = new("a snapshot chunk", oldest: 9, written: 9);

    /// <summary>SnapshotFrames and Checkpoint.</summary>
    public static readonly StoredFormat Snapshot = new("a snapshot", oldest: 1, written: 1);

    /// <summary>SessionTable.</summary>
    public static readonly StoredFormat Sessions = new("the session table", oldest: 5, written: 5);

    /// <summary>StateReplacement.</summary>
    public static readonly StoredFormat RestoreProgress = new("a restore", oldest: 1, written: 1);

    /// <summary>Bookmark. Version 2 has a level.</summary>
    public static readonly StoredFormat Bookmark = new("the bookmark of an on-disk state", oldest: 1, written: [1, 2]);

    /// <summary>RowSnapshot in Raft.Tables, with the rows of every RowKind, such as timers and messages.</summary>
    public static readonly StoredFormat Rows = new("a snapshot of tables", oldest: 4, written: 4);

    /// <summary>KeyValueSnapshot in Raft.Collections. Version 5 relates the keys' clock to real time.</summary>
    public static readonly StoredFormat Keys = new("a snapshot of a key-value store", oldest: 4, written: [4, 4, 4, 5]);

    /// <summary>CoordinationSnapshot in Raft.Locks. Version 3 has absent waiters. Its group's level is its mark.</summary>
    public static readonly StoredFormat Locks =
        new("a snapshot of locks", oldest: 2, written: [2, 2, 2, 3]) { IsImplicit = true };

    /// <summary>Schema, PageTrailer and CheckpointMark in Raft.Persistence.</summary>
    public static readonly StoredFormat EntityDatabase = new("the database of the entities", oldest: 5, written: 5);

    /// <summary>TransferFormat in Raft.Persistence, also in backups.</summary>
    public static readonly StoredFormat EntityTransfer = new("a block of entities", oldest: 3, written: 3);

    // Backups, archives and exports.

    /// <summary>BackupRecords, and BackupFormat in Raft.Backups. Format3Backup converts version 3, with its states.</summary>
    public static readonly StoredFormat Backup = new("a backup", oldest: 3, written: 4);

    /// <summary>ObjectCodec in Raft.Backups.</summary>
    public static readonly StoredFormat StoredObject = new("a compressed or encrypted object", oldest: 1, written: 1);

    /// <summary>ArchiveNames and BaseFormat in Raft.Backups.</summary>
    public static readonly StoredFormat ArchiveLayout =
        new("the layout of a log archive", oldest: 1, written: 1) { IsImplicit = true };

    /// <summary>SegmentFormat in Raft.Backups, with the entries of EntryFormat.</summary>
    public static readonly StoredFormat ArchiveSegment = new("a segment of the log archive", oldest: 3, written: 3);

    /// <summary>ImageHead, which begins a base of the log archive. Version 2 has a level.</summary>
    public static readonly StoredFormat ReplicaImage = new("the image of a replica", oldest: 1, written: [1, 2]);

    /// <summary>RowLine in Raft.Tables. An import refuses a line with an unknown property.</summary>
    public static readonly StoredFormat TableExport = new("an export of tables", oldest: 1, written: 1) { IsImplicit = true };

    public static IEnumerable<StoredFormat> All => typeof(StoredFormats).GetFields(BindingFlags.Public | BindingFlags.Static)
        .Select(static row => (StoredFormat)row.GetValue(null)!);
}
