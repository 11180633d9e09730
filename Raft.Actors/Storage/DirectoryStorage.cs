using System.Data.Common;
using Raft.Actors.Storage.Chunks;
using Raft.Actors.Storage.Files;
using Raft.Actors.Storage.Segments;
using Raft.Settings;

namespace Raft.Actors.Storage;

/// <summary>
/// Stores a server's journal and snapshots in <c>{directory}/{group}/{server}</c>, each in the library's file format or in
/// SQLite. Existing data keeps its format.
/// </summary>
internal sealed class DirectoryStorage : GroupStorage
{
    private const string SnapshotDatabase = "snapshots.db";

    private readonly RaftStorageSettings _settings;
    private readonly Databases _databases;
    private readonly JournalKind _kind;
    private readonly string _directory;
    private readonly DirectoryLock? _lock;
    private readonly IJournalFiles _journal;
    private readonly ISnapshotFiles _snapshots;

    private CreatedFileTracker? _createdFiles;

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
        _settings = settings;
        _databases = databases;
        _directory = directory;
        _lock = directoryLock;
        _kind = JournalDirectory.Choose(directory, settings.Journal);
        _journal = OpenJournal(directory, _kind, isReadOnly);
        _snapshots = OpenSnapshots(directory, isReadOnly);
    }

    /// <inheritdoc />
    public override string Location => _journal.Location;

    /// <inheritdoc />
    public override bool UsesDatabase => _kind == JournalKind.Sql || _snapshots is not ChunkFiles;

    /// <inheritdoc />
    public override void AcceptCopy() => new DataOrigin(_directory, JournalDirectory.DatabaseFileName).Record();

    public static DirectoryStorage Open(RaftStorageSettings settings, Databases databases, string group, ServerId server) =>
        OpenChecked(settings, group, server, () =>
        {
            var directory = DurableDirectory.Create(Root(settings), group, server.Value);
            PrivateFiles.CloseToOthers(directory);
            FormatMarker.Require(directory);
            var origin = new DataOrigin(directory, JournalDirectory.DatabaseFileName);
            var storage = CreateWithLock(
                settings, databases, group, server, directory, DirectoryLock.Acquire(directory, group, server), prepare: () =>
                {
                    origin.Check();
                    FormatMarker.Write(directory);
                    JournalConversion.Complete(directory);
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
            if (!Directory.Exists(directory)
                || !(JournalDirectory.Has(directory, JournalKind.Sql)
                    || JournalDirectory.Has(directory, JournalKind.Segments)
                    || JournalConversion.NeedsCompletion(directory)))
            {
                throw new RaftConfigurationException(
                    $"raft.storage.directory = '{settings.Directory}': server {server} of group {group} has no journal there "
                    + $"(neither {Path.Combine(directory, JournalDirectory.DatabaseFileName)} nor {Segment.NameOf(1)})");
            }

            FormatMarker.Require(directory);
            if (!isReadOnly)
            {
                var createdFiles = new CreatedFileTracker(directory, JournalDirectory.OwnerIn(directory));
                var storage = CreateWithLock(
                    settings, databases, group, server, directory, DirectoryLock.Acquire(directory, group, server),
                    prepare: () => JournalConversion.Complete(directory));
                storage._createdFiles = createdFiles;
                return storage;
            }

            var sharedLock = DirectoryLock.AcquireShared(directory, group, server, out var note);
            return CreateWithLock(settings, databases, group, server, directory, sharedLock, prepare: () =>
            {
                if (JournalConversion.NeedsCompletion(directory))
                {
                    throw new RaftConfigurationException(
                        $"{directory}: the journal conversion was interrupted; start the server or run convert again to "
                        + "complete it");
                }
            }, isReadOnly, note);
        });

    private static DirectoryStorage CreateWithLock(
        RaftStorageSettings settings,
        Databases databases,
        string group,
        ServerId server,
        string directory,
        DirectoryLock? directoryLock,
        Action prepare,
        bool isReadOnly = false,
        string? note = null)
    {
        try
        {
            prepare();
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

    private static DirectoryStorage OpenChecked(
        RaftStorageSettings settings, string group, ServerId server, Func<DirectoryStorage> open)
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
        _journal.Dispose();
        _snapshots.Dispose();
        _createdFiles?.ApplyOwner();
        _lock?.Dispose();
    }

    /// <inheritdoc />
    public override IEnumerable<JournalRow> ReadJournal() => _journal.Read();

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
    public override bool ConvertTo(JournalKind kind)
    {
        if (_kind == kind)
        {
            return false;
        }

        try
        {
            JournalConversion.Run(_directory, kind, _journal, next => OpenJournal(next, kind, isReadOnly: true));
            return true;
        }
        catch (Exception exception)
            when (exception is IOException or UnauthorizedAccessException or DbException or InvalidDataException)
        {
            throw new RaftConfigurationException(
                $"{Location} could not be converted ({exception.Message.TrimEnd('.')}); no data was lost: "
                + "run the command again, or start the server",
                exception);
        }
    }

    /// <inheritdoc />
    protected override string SetUpJournal(string pluginId, bool sharesThreads) => _journal.SetUp(pluginId, sharesThreads);

    /// <inheritdoc />
    protected override string SetUpSnapshots(string pluginId, bool sharesThreads) => _snapshots.SetUp(pluginId, sharesThreads);

    private IJournalFiles OpenJournal(string directory, JournalKind kind, bool isReadOnly) =>
        kind == JournalKind.Segments
            ? new SegmentFiles(directory, PersistenceId, _settings.SegmentSize)
            : _databases.Require(Path.Combine(directory, JournalDirectory.DatabaseFileName))
                .Journal(directory, PersistenceId, isReadOnly);

    private ISnapshotFiles OpenSnapshots(string directory, bool isReadOnly)
    {
        var database = Path.Combine(directory, SnapshotDatabase);
        var prefersDatabase = _settings.Provider == StorageProvider.Sqlite || _kind == JournalKind.Sql;
        return File.Exists(database) || (prefersDatabase && !ChunkFiles.ExistIn(directory))
            ? _databases.Require(database).Snapshots(database, isReadOnly)
            : new ChunkFiles(directory, PersistenceId);
    }
}
