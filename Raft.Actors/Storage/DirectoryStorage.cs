using Raft.Actors.Storage.Chunks;
using Raft.Actors.Storage.Files;
using Raft.Actors.Storage.Segments;

namespace Raft.Actors.Storage;

/// <summary>
/// Stores a server's journal and snapshots in <c>{directory}/{group}/{server}</c>, in the library's file formats or in
/// SQLite.
/// </summary>
internal sealed class DirectoryStorage : GroupStorage
{
    private const string SnapshotDatabase = "snapshots.db";

    private readonly string _directory;
    private readonly DirectoryLock? _lock;
    private readonly IJournalFiles _journal;
    private readonly ISnapshotFiles _snapshots;

    private CreatedFileTracker? _createdFiles;
    private IDisposable[] _watches = [];

    private DirectoryStorage(
        RaftStorageSettings settings,
        Databases databases,
        string group,
        ServerId server,
        string directory,
        DirectoryLock? directoryLock,
        bool isReadOnly)
        : base(group, server)
    {
        _directory = directory;
        _lock = directoryLock;
        if (settings.Provider == StorageProvider.Sqlite)
        {
            var sqlite = databases.Require("raft.storage.provider = 'sqlite'");
            _journal = sqlite.Journal(directory, PersistenceId, isReadOnly);
            _snapshots = sqlite.Snapshots(Path.Combine(directory, SnapshotDatabase), isReadOnly);
        }
        else
        {
            _journal = new SegmentFiles(directory, PersistenceId, settings.SegmentSize);
            _snapshots = new ChunkFiles(LocalFileSystem.Instance, directory, PersistenceId);
        }
    }

    /// <inheritdoc />
    public override string Location => _journal.Location;

    /// <inheritdoc />
    public override bool UsesDatabase => _journal is not SegmentFiles;

    /// <inheritdoc />
    public override void AcceptCopy() => new DataOrigin(_directory, JournalDirectory.DatabaseFileName).Record();

    public static DirectoryStorage Open(RaftStorageSettings settings, Databases databases, string group, ServerId server) =>
        OpenChecked(settings, group, server, () =>
        {
            var directory = DurableDirectory.Create(Root(settings), group, server.Value);
            FormatMarker.Require(directory);
            JournalDirectory.Require(directory, settings.Provider);
            PrivateFiles.CloseToOthers(directory);
            var origin = new DataOrigin(directory, JournalDirectory.DatabaseFileName);
            var storage = CreateWithLock(
                settings, databases, group, server, directory, DirectoryLock.Acquire(directory, group, server), prepare: () =>
                {
                    origin.Check();
                    FormatMarker.Write(directory);
                });
            try
            {
                storage._snapshots.Check();
                if (storage.FindDamage() is { } damage)
                {
                    throw new RaftConfigurationException(damage);
                }

                storage._journal.PrepareForWriting();
                storage._snapshots.PrepareForWriting();
                origin.RecordUnlessDiskIsFull();

                // Segment files come and go, so their journal watches them. The marker stays, and shows a deletion even if
                // the server has created its directory again before the next probe.
                string[] databaseFiles = storage.UsesDatabase ? [JournalDirectory.DatabaseFileName, SnapshotDatabase] : [];
                string[] watched = [FormatMarker.FileName, .. databaseFiles];
                storage._watches = Array.ConvertAll(watched, name => FilesInUse.Add(Path.Combine(directory, name)));
                return storage;
            }
            catch
            {
                storage.Dispose();
                throw;
            }
        });

    /// <summary>Opens the existing storage of a stopped server, without creating it.</summary>
    /// <param name="settings">The storage settings.</param>
    /// <param name="databases">Loads Raft.Sql if the server has data in SQLite.</param>
    /// <param name="group">The group's name.</param>
    /// <param name="server">The server's id.</param>
    /// <param name="isReadOnly">
    /// Whether the storage is only read. The directory and its file system may then be read-only.
    /// </param>
    public static DirectoryStorage OpenExisting(
        RaftStorageSettings settings, Databases databases, string group, ServerId server, bool isReadOnly) =>
        OpenChecked(settings, group, server, () =>
        {
            var directory = Path.Combine(Root(settings), group, server.Value);
            if (JournalDirectory.HasLostJournal(directory))
            {
                throw new RaftConfigurationException(
                    $"server {server} of group {group} has lost its journal in {directory}, or has moved it to the quarantine "
                    + $"there: {JournalDamage.Remedy}");
            }

            if (JournalDirectory.Detect(directory) is null)
            {
                throw new RaftConfigurationException(
                    $"raft.storage.directory = '{settings.Directory}': server {server} of group {group} has no journal there "
                    + $"(neither {Path.Combine(directory, JournalDirectory.DatabaseFileName)} nor {Segment.NameOf(1)}). "
                    + "Raft__Group and Raft__ServerId select another");
            }

            FormatMarker.Require(directory);
            JournalDirectory.Require(directory, settings.Provider);
            if (!isReadOnly)
            {
                var createdFiles = new CreatedFileTracker(directory, JournalDirectory.OwnerIn(directory));
                var storage = CreateWithLock(
                    settings, databases, group, server, directory, DirectoryLock.Acquire(directory, group, server));
                storage._createdFiles = createdFiles;
                return storage;
            }

            var sharedLock = DirectoryLock.AcquireShared(directory, group, server, out var note);
            return CreateWithLock(settings, databases, group, server, directory, sharedLock, prepare: null, isReadOnly, note);
        });

    private static DirectoryStorage CreateWithLock(
        RaftStorageSettings settings,
        Databases databases,
        string group,
        ServerId server,
        string directory,
        DirectoryLock? directoryLock,
        Action? prepare = null,
        bool isReadOnly = false,
        string? note = null)
    {
        try
        {
            prepare?.Invoke();
            return new DirectoryStorage(settings, databases, group, server, directory, directoryLock, isReadOnly) { Note = note };
        }
        catch
        {
            directoryLock?.Dispose();
            throw;
        }
    }

    private static string Root(RaftStorageSettings settings) =>
        Path.TrimEndingDirectorySeparator(Path.GetFullPath(settings.Directory));

    /// <summary>Accesses a server's directory, and reports a failure as an error in <c>raft.storage.directory</c>.</summary>
    public static T OpenChecked<T>(RaftStorageSettings settings, string group, ServerId server, Func<T> open)
    {
        RaftSettings.Check(
            group is not ("." or ".."), "raft.group", group, "is not a valid directory name; choose another");
        RaftSettings.Check(
            server.Value is not ("." or ".."), "raft.server-id", server, "is not a valid directory name; choose another");
        try
        {
            return open();
        }
        catch (Exception error)
            when (error is IOException or UnauthorizedAccessException or ArgumentException or NotSupportedException)
        {
            throw new RaftConfigurationException(
                $"raft.storage.directory = '{settings.Directory}': {error.Message.TrimEnd('.')}; set it to a directory that "
                + "this process can write to",
                error);
        }
    }

    public override void Dispose()
    {
        Array.ForEach(_watches, static watch => watch.Dispose());
        _journal.Dispose();
        _snapshots.Dispose();
        _createdFiles?.ApplyOwner();
        _lock?.Dispose();
    }

    /// <inheritdoc />
    public override IEnumerable<JournalRow> ReadJournal() => _journal.Read();

    /// <inheritdoc />
    public override bool CanReadChunks => _snapshots is ChunkFiles;

    /// <inheritdoc />
    public override ReadOnlyMemory<byte> ReadChunk(long sequenceNr) =>
        _snapshots is ChunkFiles files ? files.Read(sequenceNr).Bytes : base.ReadChunk(sequenceNr);

    /// <inheritdoc />
    public override string? FindDamage() => _journal.FindDamage();

    /// <inheritdoc />
    public override IEnumerable<string> GetStartupErrors()
    {
        foreach (var check in (Action[])[new DataOrigin(_directory, JournalDirectory.DatabaseFileName).Check, _snapshots.Check])
        {
            string? refusal = null;
            try
            {
                check();
            }
            catch (RaftConfigurationException exception)
            {
                refusal = exception.Message;
            }

            if (refusal is not null)
            {
                yield return refusal;
            }
        }
    }

    /// <inheritdoc />
    protected override string SetUpJournal(string pluginId, bool sharesThreads) => _journal.SetUp(pluginId, sharesThreads);

    /// <inheritdoc />
    protected override string SetUpSnapshots(string pluginId, bool sharesThreads) => _snapshots.SetUp(pluginId, sharesThreads);
}
