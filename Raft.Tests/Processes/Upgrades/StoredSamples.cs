using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.Data.Sqlite;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Sessions;
using Raft.Actors.Storage;
using Raft.Actors.Storage.Chunks;
using Raft.Actors.Storage.Files;
using Raft.Actors.Storage.Segments;
using Raft.Actors.Storage.Snapshots;
using Raft.Backups.Archiving;
using Raft.Backups.Stores;
using Raft.Persistence.Store.Sqlite.Checksums;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes.Upgrades;

/// <summary>
/// Finds a sample of each of the <see cref="StoredFormats"/> in the depot's files, and reads its version from the stored bytes. A
/// format that does not state its version counts as its oldest.
/// </summary>
internal sealed class StoredSamples
{
    private static readonly RaftMessageSerializer Serializer = new(null!, new PayloadCodec([]));
    private static readonly ObjectCodec Codec = new(EncryptionKeys.Parse("key", DepotRecording.Key), allowsUnencrypted: true);

    public HashSet<(StoredFormat Format, int Version)> Versions { get; } = [];

    public HashSet<EntryKind> EntryKinds { get; } = [];

    /// <summary>The files and entries that belong to no format.</summary>
    public List<string> Unclaimed { get; } = [];

    /// <summary>Whether a journal's newest segment overwrites the file of an earlier one.</summary>
    public bool HasReusedSegment { get; private set; }

    /// <summary>Whether a replica's marks name the entry of its log at which it stopped gracefully.</summary>
    public bool HasMarkOfStop { get; private set; }

    public static async Task<StoredSamples> OfAsync(DepotRecording recording)
    {
        using var directory = new TemporaryDirectory();
        foreach (var file in Directory.GetFiles(recording.Folder).Select(static file => Path.GetFileName(file)))
        {
            if (file.Split('.') is [var tarball, "tar", "gz"])
            {
                await recording.UnpackAsync(tarball, directory[tarball]);
            }
            else if (!file.EndsWith(".json", StringComparison.Ordinal))
            {
                File.Copy(recording[file], directory[file]);
            }
        }

        return await OfDirectoryAsync(directory.Path);
    }

    /// <summary>Examines all files below a directory. No server may be using them.</summary>
    public static async Task<StoredSamples> OfDirectoryAsync(string directory)
    {
        var samples = new StoredSamples();
        foreach (var file in Directory.GetFiles(directory, "*", SearchOption.AllDirectories))
        {
            await samples.AddFileAsync(file);
        }

        DataTarball.DeleteOrigins(directory);
        foreach (var marker in Directory.GetFiles(directory, "format-*", SearchOption.AllDirectories))
        {
            samples.AddJournal(new FileInfo(marker).Directory!);
        }

        return samples;
    }

    private static bool IsMatch(string name, params string[] patterns) =>
        patterns.Any(pattern => System.IO.Enumeration.FileSystemName.MatchesSimpleExpression(pattern, name));

    private static bool HasAbsentWaiter(ReadOnlyMemory<byte> block) =>
        Encoding.UTF8.GetString(block.Span).Contains("\"absent\":[", StringComparison.OrdinalIgnoreCase);

    private static int Number(ReadOnlySpan<char> digits) => int.Parse(digits, System.Globalization.CultureInfo.InvariantCulture);

    private void Add(StoredFormat format, int version) => Versions.Add((format, version));

    private void Add(StoredFormat format, ReadOnlyMemory<byte> bytes) => Add(format, bytes.Span[0]);

    private void AddImplicit(StoredFormat format)
    {
        Assert.True(format.IsImplicit, $"{format} now states its version, so read it from the sample");
        Add(format, format.Oldest);
    }

    private async Task AddFileAsync(string file)
    {
        var (name, folder) = (Path.GetFileName(file), Path.GetDirectoryName(file)!);
        switch (name)
        {
            // The first two hold only the ID of a running process, and the others are examined with the file that they belong to.
            case "lock" or "owner" or "entities.db-wal" or "entities.db-shm":
            case var _ when IsMatch(name, "journal.db-wal", "journal.db-shm", "snapshots.db-wal", "snapshots.db-shm"):
            case ConfirmedMark.FileName:
                break;
            case "archived.new":
                // A kill has interrupted this write, and no server reads the file.
                break;
            case "archived":
                // A server silently does without it if it cannot read it, and would lose a property that was renamed.
                var record = await File.ReadAllBytesAsync(file);
                DepotServer.AssertHas(
                    JsonNode.Parse(record), JsonSerializer.SerializeToNode(ArchiveRecordFile.Parse(record)), file);
                AddImplicit(StoredFormats.ArchiveRecord);
                break;
            case "origin":
                // The server must recognize the creation times, or it would accept a stale copy.
                Assert.Throws<RaftConfigurationException>(new DataOrigin(folder, "") { CreationTimeOf = _ => "other" }.Check);
                AddImplicit(StoredFormats.Origin);
                break;
            case GroupList.FileName:
                AddImplicit(StoredFormats.GroupList);
                break;
            case Raft.Hosting.DictionaryLists.FileName:
                AddImplicit(StoredFormats.DictionaryList);
                break;
            case "database":
                AddImplicit(StoredFormats.DatabaseMarker);
                break;
            case "journal.db" or "snapshots.db" or DepotRecording.Dump:
                AddImplicit(StoredFormats.SqlTables);
                break;
            case "marks":
                Add(StoredFormats.ReplicaMarks, await File.ReadAllBytesAsync(file));
                break;
            case "entities.db":
                AddEntities(file);
                break;
            case "entities.db-checkpoint":
                // A server silently does without it if it cannot read it.
                Assert.NotNull(CheckpointMark.Read(file));
                break;
            case "tables.jsonl":
                AddImplicit(StoredFormats.TableExport);
                break;
            case var _ when IsMatch(name, "format-*"):
                Add(StoredFormats.Directory, Number(name.AsSpan("format-".Length)));
                break;
            case var _ when IsMatch(name, Segment.Pattern, SpareFiles.Pattern):
                var segment = await File.ReadAllBytesAsync(file);
                Add(StoredFormats.JournalSegment, segment["RAFTSEG".Length] - '0');
                HasReusedSegment |=
                    SegmentHeader.TryDecode(segment)!.IsReused && file == Directory.GetFiles(folder, Segment.Pattern).Max();
                break;
            case var _ when IsMatch(name, "*.chunk"):
                var sequenceNr = long.Parse(name[..^".chunk".Length], System.Globalization.CultureInfo.InvariantCulture);
                Add(StoredFormats.SnapshotChunk, new ChunkFolder(LocalFileSystem.Instance, folder).Read(sequenceNr).Bytes);
                AddImplicit(StoredFormats.ChunkFile);
                break;
            case var _ when IsMatch(name, "restore-*.upload"):
                AddImplicit(StoredFormats.RestoreUpload);
                break;
            case var _ when IsMatch(name, "*.raftbackup"):
                Add(StoredFormats.Backup, (await DecodeAsync(file)).ToArray()["RAFTBKUP".Length]);
                break;
            case var _ when StoredBase.TryParse(name) is not null || StoredSegment.TryParse(name) is not null:
                await AddArchiveObjectAsync(file);
                break;
            case "probe":
            case var _ when ArchiveNames.Split(name, TimelineEnd.ClosedExtension) is [_, _, _]:
                AddImplicit(StoredFormats.ArchiveLayout);
                break;
            default:
                Unclaimed.Add(file);
                break;
        }
    }

    private void AddEntities(string file)
    {
        using var database = new SqliteConnection($"Data Source={file};Pooling=false;Mode=ReadOnly");
        database.Open();
        using var version = new SqliteCommand("PRAGMA user_version", database);
        Add(StoredFormats.EntityDatabase, (int)(long)version.ExecuteScalar()!);
        using var bookmark = new SqliteCommand("SELECT bookmark FROM state", database);
        Add(StoredFormats.Bookmark, (byte[])bookmark.ExecuteScalar()!);
    }

    private async Task<MemoryStream> DecodeAsync(string file)
    {
        var stored = await File.ReadAllBytesAsync(file);
        if (stored.AsSpan().StartsWith("RAFTZSTD"u8))
        {
            Add(StoredFormats.StoredObject, stored["RAFTZSTD".Length]);
        }

        var content = new MemoryStream();
        await using var decoded = file.EndsWith(".log", StringComparison.Ordinal)
            ? Codec.Decode(new MemoryStream(stored))
            : Codec.DecodeBackup(new MemoryStream(stored));
        await decoded.CopyToAsync(content);
        content.Position = 0;
        return content;
    }

    private async Task AddArchiveObjectAsync(string file)
    {
        var path = file.Replace('\\', '/');
        var key = path[(path.LastIndexOf("/archive/", StringComparison.Ordinal) + 1)..];
        var group = key.Split('/')[1];
        using var content = await DecodeAsync(file);
        AddImplicit(StoredFormats.ArchiveLayout);
        if (key.EndsWith(".log", StringComparison.Ordinal))
        {
            Add(StoredFormats.ArchiveSegment, content.ToArray()[sizeof(int)]);
            AddEntries(group, (await SegmentFormat.ReadAsync(content, key, CancellationToken.None)).Entries);
            return;
        }

        var blocks = new List<(bool IsInState, byte[] Bytes)>();
        await BaseFormat.ReadAsync(content, key, OnBlock, CancellationToken.None);
        Add(StoredFormats.Backup, content.ToArray()["RAFTBKUP".Length]);
        Add(StoredFormats.ReplicaImage, blocks[0].Bytes);
        AddState(group, blocks.First(static block => block.IsInState).Bytes);

        Task OnBlock(BaseHeader header, ReadOnlyMemory<byte> block)
        {
            blocks.Add((header.IsInState, block.ToArray()));
            return Task.CompletedTask;
        }
    }

    private void AddJournal(DirectoryInfo server)
    {
        var group = server.Parent!.Name;
        var settings = new RaftStorageSettings
        {
            Provider = JournalDirectory.Detect(server.FullName)!.Value,
            Directory = server.Parent.Parent!.FullName,
        };
        using var storage =
            RaftStorage.OpenExisting(settings, new ServerId(server.Name), group, isReadOnly: true, out var journal);
        var entries = new List<LogEntry>();
        StoredSnapshot? newest = null;
        foreach (var row in journal.ReadJournal())
        {
            var stored = Serializer.Read(row.Bytes.ToArray(), row.Manifest);
            Add(stored is SnapshotCompleted ? StoredFormats.SnapshotEvent : StoredFormats.JournalEvent, row.Bytes);
            entries.AddRange((stored as EntriesAppended)?.Entries ?? []);
            newest = (stored as SnapshotCompleted)?.Newest ?? newest;
        }

        AddEntries(group, entries);
        if (newest is not null && journal.CanReadChunks && !Checkpoint.Is(newest.Content))
        {
            AddSnapshot(group, Enumerable.Range(1, newest.Chunks)
                .SelectMany(chunk => journal.ReadChunk(SnapshotKeys.SequenceNr(newest.Number, chunk)).ToArray()).ToArray());
        }

        // A server silently does without these two files if it cannot read them.
        if (File.Exists(Path.Combine(server.FullName, ConfirmedMark.FileName))
            && ConfirmedMark.Read(LocalFileSystem.Instance, server.FullName, journal.PersistenceId) > 0)
        {
            AddImplicit(StoredFormats.ConfirmedMark);
        }

        HasMarkOfStop |= new ReplicaFiles(server.FullName).ReadMarks().LastStop is { } stop
            && entries.Exists(entry => (entry.Index, entry.Term) == (stop.Index, stop.Term));
    }

    private void AddSnapshot(string group, ReadOnlyMemory<byte> content)
    {
        Add(StoredFormats.Snapshot, content[SnapshotFrames.PrefixBytes..]);
        var (frames, sections) = (new FrameReader(), new HashSet<SnapshotSection>());
        while (frames.TryRead(ref content, out var block))
        {
            switch (sections.Add(frames.Section) ? frames.Section : (SnapshotSection?)null)
            {
                case SnapshotSection.Library:
                    AddSessions(group, block);
                    break;
                case SnapshotSection.Replacement:
                    Add(StoredFormats.RestoreProgress, block);
                    break;
                case SnapshotSection.StateMachine:
                    AddState(group, block.ToArray());
                    break;
                case null when group == "locks" && HasAbsentWaiter(block):
                    Add(StoredFormats.Locks, StoredFormats.Locks.WrittenAt(GroupLevel.AbsentWaiters));
                    break;
            }
        }
    }

    private void AddSessions(string group, ReadOnlyMemory<byte> block)
    {
        Add(StoredFormats.Sessions, block);
        var table = SessionTable.Read(block.Span, new PayloadCodec([]));
        if (group == "collections" && table.FindRetainer(long.MaxValue) is { } id && table.Find(id) is { } session
            && session.TryGet(session.Sequences.Max(), out var retained) && retained?.Result is { } result)
        {
            Assert.NotNull(Raft.Collections.StateMachine.KeyValueResult.Decode(result.Bytes));
            Add(StoredFormats.KeyResult, result.Bytes);
        }
    }

    private void AddState(string group, byte[] firstBlock)
    {
        switch (group)
        {
            case "orders":
                Add(StoredFormats.Rows, Number(Encoding.Latin1.GetString(firstBlock).Split('/', '\n')[1]));
                break;
            case "collections":
                Add(StoredFormats.Keys, firstBlock["RKV".Length]);
                break;
            case "locks":
                AddImplicit(StoredFormats.Locks);
                break;
            case "entities":
                Add(StoredFormats.EntityTransfer, firstBlock);
                break;
        }
    }

    private void AddEntries(string group, IEnumerable<LogEntry> entries)
    {
        foreach (var entry in entries)
        {
            EntryKinds.Add(entry.Kind);
            if (ClockFormat.IsIn(entry))
            {
                ClockFormat.Decode(entry);
                AddImplicit(StoredFormats.Clocks);
            }

            var format = entry.Kind switch
            {
                EntryKind.Configuration => StoredFormats.Configuration,
                EntryKind.RegisterSession => StoredFormats.SessionLimits,
                EntryKind.BeginRestore or EntryKind.RestoreBlock or EntryKind.CompleteRestore => StoredFormats.RestoreStep,
                EntryKind.SkipEntry => StoredFormats.Skip,
                EntryKind.StartCheck or EntryKind.CheckResult or EntryKind.Witness => StoredFormats.IntegrityEntry,
                EntryKind.EraseResults => StoredFormats.Erasure,
                EntryKind.Transaction => StoredFormats.Transaction,
                EntryKind.Command when group == "collections" => StoredFormats.KeyCommand,
                EntryKind.Command when group == "entities" => StoredFormats.EntityMessage,
                EntryKind.Command => StoredFormats.Payload,
                _ => null,
            };
            if (entry.Data.Bytes.IsEmpty)
            {
                continue;
            }

            if (format is null)
            {
                Unclaimed.Add($"entry {entry} of {group}");
            }
            else
            {
                Add(format, format.IsImplicit ? format.Oldest : entry.Data.Bytes.Span[0]);
            }
        }
    }
}
