using Akka.Persistence;
using Raft.Actors.Storage.Segments;
using static Raft.Simulation.Storage.StorageViolationException;

namespace Raft.Simulation.Storage;

/// <summary>Uses the journal and the snapshot store as a node does, and checks every response against a model.</summary>
internal sealed class JournalWorkload(StorageServer server)
{
    private const int MaxQuarantines = 3;

    private static readonly string QuarantineDirectory = Path.Combine(StorageServer.Directory, "quarantine");
    private static readonly Configuration Members = new([new Server(new ServerId("n1"), "akka.tcp://raft@n1:1")]);

    private readonly SimulatedFileSystem _fileSystem = server.FileSystem;
    private readonly DiskDamage _damage = new(server);

    // The hashes of the files of each quarantined journal, and of the journal that is being moved, by relative path.
    private readonly List<Dictionary<string, ulong>> _quarantined = [];
    private Dictionary<string, ulong>? _damagedFiles;

    private readonly HashSet<string> _erasedFiles = [];
    private JournalModel _model = new(server);
    private ChunkWorkload _chunks = new(server);
    private long _snapshotNumber;

    /// <summary>Whether the journal was replayed since the last failure or restart.</summary>
    public bool IsRecovered { get; set; }

    public long Appended { get; private set; }

    /// <summary>Replays the journal. If it is damaged, requests a quarantine instead, and must be called again.</summary>
    public void Recover()
    {
        CheckFiles();
        var (events, outcome) = Replay(1, long.MaxValue);
        if (IsDamageReport(outcome))
        {
            Quarantine();
            return;
        }

        var last = StorageServer.Expect<RecoverySuccess>(outcome).HighestSequenceNr;
        server.Record($"recovered {events.Count} events up to {last}");
        if (_damagedFiles is not null && _damage.Segments.Length == 0)
        {
            server.Count("quarantine interrupted after its last segment");
            OnQuarantined();
        }

        _damagedFiles = null;
        _model.CheckRecovery(events, last, _damage.IsJournalDamaged);
        _chunks.Check();
        CheckFiles();
        IsRecovered = true;
    }

    public void AppendEntries()
    {
        var count = server.Random.Pick(1, 1, 2, 5);
        Append([.. Enumerable.Range((int)_model.LastIndex + 1, count).Select(DrawEntry)]);
    }

    public void Read()
    {
        if (_model.LastSequenceNr == _model.MayBeDeletedTo)
        {
            return;
        }

        var from = server.Random.Between(_model.MayBeDeletedTo + 1, _model.LastSequenceNr);
        var to = server.Random.Between(from, _model.LastSequenceNr);
        var (events, outcome) = Replay(from, to);
        if (!IsDamageReport(outcome))
        {
            StorageServer.Expect<RecoverySuccess>(outcome);
            _model.CheckRead(events, from, to);
        }
    }

    public void TakeSnapshot()
    {
        AppendEntries();
        TakeSnapshot(server.Random.Between(_model.SnapshotIndex + 1, _model.LastIndex));
    }

    public void Compact() => DeleteTo(server.Random.Pick(_model.CoveredTo, server.Random.Between(0, _model.CoveredTo)));

    public void Erase()
    {
        AppendEntries();
        var segments = _damage.Segments;
        var files = FindJournalFiles();
        server.Ask<SegmentSealed>(server.Journal, new SealSegment(Path: null));
        Replace(segments);
        Require(!FindJournalFiles().Intersect(files).Any(), "a file with erased data was kept, as a spare file or a segment");
        server.Count("erasure");
    }

    /// <summary>Verifies each segment, and replaces the first damaged one.</summary>
    public void Scrub()
    {
        _chunks.Check();
        foreach (var segment in server.Ask<SegmentsListed>(server.Journal, new ListSegments()).Segments)
        {
            var isDamaged = _fileSystem.FindFile(segment.Path)!.DamagedAt < segment.End;
            Require(IsIntact(segment) != isDamaged, $"a scrub misjudged {segment.Path}, which is damaged: {isDamaged}");
            if (isDamaged)
            {
                server.Ask<SegmentSealed>(server.Journal, new SealSegment(segment.Path));
                AppendEntries();
                Replace([segment.Path]);
                server.Count("scrubbed segment replaced");
                return;
            }
        }
    }

    public void DamageChunk() => _damage.FlipBitInChunk();

    public void DamageSegment()
    {
        _model.ForgetDeletions();
        _damage.FlipBitInSegment();
    }

    /// <summary>Writes and compacts without a pause, because a restart reuses none of the files that it finds.</summary>
    /// <returns>Whether the newest segment is then in a reused file.</returns>
    public bool Churn()
    {
        for (var round = server.Random.Pick(1, 2, 4); round > 0; round--)
        {
            for (var writes = server.Random.Pick(1, 3, 3, 14); writes > 0; writes--)
            {
                AppendEntries();
            }

            TakeSnapshot(_model.LastIndex);
            DeleteTo(_model.CoveredTo);
        }

        AppendEntries();
        return _damage.IsReused(_damage.Segments[^1]);
    }

    public void RunShortOfDisk()
    {
        _fileSystem.WithoutFaults(() => server.Send(server.Journal, DeleteSpareFiles.Instance));
        Require(_damage.Spares.Length == 0, "spare files were kept, although the disk runs short");
    }

    /// <summary>The process dies first, so that the confirmed mark may not reveal the loss.</summary>
    public void LoseReuse()
    {
        _model.ForgetDeletions();
        server.Kill();
        _damage.LoseReuse();
    }

    public void LoseTailAfterShutdown()
    {
        _model.ForgetDeletions();
        _fileSystem.WithoutFaults(server.Shutdown);
        _damage.LoseTail();
    }

    private static bool IsIntact(SegmentExtent segment)
    {
        try
        {
            return segment.Verify().Sum() == segment.End;
        }
        catch (InvalidDataException)
        {
            return false;
        }
    }

    private SimulatedFile[] FindJournalFiles() =>
        [.. _damage.Segments.Concat(_damage.Spares).Select(path => _fileSystem.FindFile(path)!)];

    private IJournalEvent DrawEntry(int index)
    {
        // The journal preallocates no space after a large write.
        var length = server.Random.Chance(0.005) ? 40_000 : server.Random.Next(server.Random.Pick(40, 300, 1500));
        var bytes = server.DrawBytes(length);

        // A run of zeros looks like a sector that was never written.
        if (length > 0 && bytes[0] % 4 == 0)
        {
            bytes.AsSpan(1).Clear();
        }

        var data = new EncodedPayload(PayloadFormat.Bytes, bytes);
        return new EntriesAppended([new LogEntry(index, 1, EntryKind.Command, data, default, 0)]);
    }

    private void Append(IJournalEvent[] batch)
    {
        var first = _model.LastSequenceNr + 1;
        server.Record($"append events {first} to {first + batch.Length - 1}");
        var events = batch.Select(IPersistentRepresentation (written, offset) =>
            new Persistent(written, first + offset, StorageServer.PersistenceId, writerGuid: "writer"));
        var request = new WriteMessages([new AtomicWrite(events.ToImmutableList())], server.Client, 1);
        _model.Append(batch, () => server.Ask<WriteMessagesSuccessful>(server.Journal, request));
        Appended += batch.Length;
    }

    private void DeleteTo(long sequenceNr)
    {
        server.Record($"delete events up to {sequenceNr}");
        var request = new DeleteMessagesTo(StorageServer.PersistenceId, sequenceNr, server.Client);
        _model.Delete(sequenceNr, () => server.Ask<DeleteMessagesSuccess>(server.Journal, request));
        Require(_damage.Spares.Length <= SpareFiles.MaxCount, "the spare files are not bounded");
    }

    private void TakeSnapshot(long index)
    {
        var number = ++_snapshotNumber;
        var chunks = server.Random.Pick(1, 2);
        var chunkBytes = server.Random.Pick(100, 1200);
        for (var chunk = 1; chunk <= chunks; chunk++)
        {
            _chunks.Save(new SnapshotChunk(number, chunk, server.DrawBytes(chunkBytes)));
        }

        var content = new SnapshotDescriptor(index, 1, Members, 1, chunks * chunkBytes, 0);
        var snapshot = new StoredSnapshot(content, number, chunks, chunkBytes);
        Append([new SnapshotCompleted([snapshot], DiscardsLog: false, 1, default) { LastLogIndex = _model.LastIndex }]);
        _chunks.DeleteSnapshotsBefore(number);
    }

    /// <summary>Replaces sealed segments with a snapshot. Their files must never return.</summary>
    private void Replace(string[] segments)
    {
        TakeSnapshot(_model.LastIndex);
        DeleteTo(_model.CoveredTo);
        _erasedFiles.UnionWith(segments);
        CheckFiles();
    }

    private (List<IPersistentRepresentation> Events, object? Outcome) Replay(long from, long to)
    {
        var request = new ReplayMessages(from, to, long.MaxValue, StorageServer.PersistenceId, server.Client);
        var responses = server.Send(server.Journal, request);
        var events = responses.OfType<ReplayedMessage>().Select(static replayed => replayed.Persistent);
        return ([.. events], responses.LastOrDefault());
    }

    private bool IsDamageReport(object? outcome)
    {
        if (outcome is not ReplayMessagesFailure failed || !JournalDamage.IsCauseOf(failed.Cause))
        {
            return false;
        }

        var isExpected = _damage.IsJournalDamaged || _damagedFiles is not null;
        Require(isExpected, $"a journal without bit rot reported: {failed.Cause.Message}");
        server.Count("damaged journal reported");
        return true;
    }

    private void Quarantine()
    {
        if (_damagedFiles is null)
        {
            BeginQuarantine();
        }
        else
        {
            server.Count("quarantine retried");
        }

        var response = server.Send(server.Journal, new QuarantineJournal()).Single();
        if (response is JournalNotQuarantined { Reason: "it is readable again" })
        {
            server.Count("damaged journal readable again");
            return;
        }

        StorageServer.Expect<JournalQuarantined>(response);
        OnQuarantined();
    }

    private void BeginQuarantine()
    {
        if (_quarantined.Count == MaxQuarantines)
        {
            // The operator makes room.
            _fileSystem.WithoutFaults(() => _fileSystem.DeleteDirectory(QuarantineDirectory));
            _quarantined.Clear();
        }

        // A server waits seconds for a leader before it quarantines its journal, so the files no longer change.
        _fileSystem.WriteBack();
        var segments = _damage.Segments.Where(path => !Segment.IsUnfinished(_fileSystem, path, StorageServer.PersistenceId));
        _damagedFiles = segments.Concat(_fileSystem.GetFiles(ChunkWorkload.Directory, "*.chunk")).ToDictionary(
            static path => Path.GetRelativePath(StorageServer.Directory, path), path => _fileSystem.FindFile(path)!.Hash);
    }

    private void OnQuarantined()
    {
        server.Count("journal quarantined");
        _quarantined.Add(_damagedFiles!);
        _damagedFiles = null;
        _erasedFiles.Clear();
        _model = new JournalModel(server);
        _chunks = new ChunkWorkload(server);
        CheckFiles();
    }

    private void CheckFiles()
    {
        foreach (var path in _erasedFiles.Order(StringComparer.Ordinal))
        {
            Require(!_fileSystem.FileExists(path), $"{path} exists, although its deletion was acknowledged");
        }

        foreach (var (offset, files) in _quarantined.Index())
        {
            var directory = Path.Combine(QuarantineDirectory, $"journal-{offset + 1}");
            foreach (var (name, hash) in files)
            {
                Require(_fileSystem.FindFile(Path.Combine(directory, name))?.Hash == hash, $"{directory} lacks the old {name}");
            }
        }
    }
}
