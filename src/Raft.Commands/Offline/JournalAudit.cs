using System.Collections.Immutable;
using Raft.Actors.Protocol;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.Storage.Files;
using Raft.Messages;

namespace Raft.Commands.Offline;

/// <summary>
/// Replays a journal like a recovering node, but records each problem and continues instead of failing. It keeps only the
/// metadata of entries, so the journal may be larger than memory.
/// </summary>
/// <param name="describeCommand">Returns the text to keep of an entry, or null. It is called for all entries, in order.</param>
internal sealed class JournalAudit(Func<LogEntry, string?>? describeCommand = null)
{
    private static readonly PayloadCodec Codec = new([]);

    private readonly List<StoredEntry> _entries = [];
    private readonly List<StoredConfiguration> _configurations = [];
    private readonly ImmutableArray<JournalProblem>.Builder _problems = ImmutableArray.CreateBuilder<JournalProblem>();
    private readonly ImmutableArray<string>.Builder _refusals = ImmutableArray.CreateBuilder<string>();
    private ImmutableArray<StoredSnapshot> _snapshots = [];
    private long _base;
    private long _first;
    private long _last;
    private long _events;
    private long _bytes;
    private long _term;
    private ServerId _votedFor;
    private JournalIdentified _identity = new(default, default);
    private SafetyBroken? _brokenSafety;

    private long LastIndex => _entries.Count == 0 ? _base : _entries[^1].Index;

    /// <summary>Processes the next journal row.</summary>
    public void Add(JournalRow row)
    {
        if (_last > 0 && row.SequenceNr != _last + 1)
        {
            AddProblem(row.SequenceNr, $"the preceding events {_last + 1} to {row.SequenceNr - 1} are missing");
        }

        _first = _first == 0 ? row.SequenceNr : _first;
        _last = row.SequenceNr;
        _events++;
        _bytes += row.Bytes.Length;
        try
        {
            Replay(row.SequenceNr, Read(row));
        }
        catch (MalformedMessageException exception)
        {
            AddProblem(row.SequenceNr, exception.Message);
        }
    }

    /// <summary>Records that the remaining rows cannot be read.</summary>
    public void RecordUnreadableTail(string reason) =>
        AddProblem(_last + 1, $"the journal is unreadable from this event onward: {reason}");

    /// <summary>Records damage that affects the whole journal.</summary>
    public void RecordDamage(string description) => AddProblem(0, description);

    /// <summary>Records a reason, other than damage, why a server would refuse to start from this journal.</summary>
    public void RecordRefusal(string reason) => _refusals.Add(reason);

    public JournalReport Report()
    {
        if (_term > TermLimits.MaxTerm)
        {
            RecordRefusal($"its term {_term} exceeds the highest valid term. Stop the group, and recover one server");
        }

        if (!_snapshots.IsEmpty
            && _entries.Find(entry => entry.Index == _snapshots[0].Index) is { Index: > 0 } covered
            && covered.Term != _snapshots[0].Content.Term)
        {
            AddProblem(
                covered.SequenceNr,
                $"entry {covered.Index} has term {covered.Term}, but the newest snapshot records term "
                + $"{_snapshots[0].Content.Term} for it");
        }

        var first = _entries.Count == 0 ? _base + 1 : _entries[0].Index;
        if ((_first > 1 || !_snapshots.IsEmpty)
            && first > 1
            && (_snapshots.IsEmpty || _snapshots[0].Index < first - 1 || _snapshots[0].Index > LastIndex))
        {
            var snapshot = _snapshots.IsEmpty ? "any snapshot" : $"the newest snapshot, at entry {_snapshots[0].Index}";
            AddProblem(_first, $"the log ({first} to {LastIndex}) does not continue from {snapshot}");
        }

        return CreateReport();
    }

    private JournalReport CreateReport() => new()
    {
        FirstSequenceNr = _first,
        LastSequenceNr = _last,
        Events = _events,
        Bytes = _bytes,
        Term = _term,
        VotedFor = _votedFor,
        Journal = _identity.Journal,
        Group = _identity.Group,
        Entries = [.. _entries],
        Configurations = [.. _configurations],
        Snapshots = _snapshots,
        BrokenSafety = _brokenSafety,
        Problems = _problems.ToImmutable(),
        Refusals = _refusals.ToImmutable(),
    };

    private static object Read(JournalRow row)
    {
        if (row.Serializer != RaftMessageSerializer.FixedIdentifier)
        {
            throw new MalformedMessageException($"it was written by serializer {row.Serializer}, which is not RaftAkka's");
        }

        if (!MessageTable.ByManifest.TryGetValue(row.Manifest, out var format)
            || !typeof(IJournalEvent).IsAssignableFrom(format.Type))
        {
            throw new MalformedMessageException(
                $"event type '{row.Manifest}' is unknown to this version of RaftAkka; a later version may have written it");
        }

        var reader = new WireReader(row.Bytes);
        return format.Read(ref reader, Codec);
    }

    private void Replay(long sequenceNr, object @event)
    {
        switch (@event)
        {
            case HardStateChanged changed:
                Replay(sequenceNr, changed);
                break;
            case JournalIdentified identified:
                Replay(sequenceNr, identified);
                break;
            case EntriesAppended appended:
                RebaseIfCompacted(appended.FirstIndex);
                Truncate(appended.FirstIndex);
                foreach (var entry in appended.Entries)
                {
                    Replay(sequenceNr, entry);
                }

                break;
            case SnapshotCompleted completed:
                Replay(sequenceNr, completed);
                break;
            case SafetyBroken broken:
                _brokenSafety = broken;
                break;
            case SafetyRestored:
                _brokenSafety = null;
                break;
        }
    }

    /// <summary>
    /// Moves the log's base index to just before the appended entries if the journal was compacted. Such a journal begins in
    /// the middle of the log; the missing entries are in a snapshot whose event comes later.
    /// </summary>
    private void RebaseIfCompacted(long firstIndex)
    {
        if (_first > 1 && (firstIndex > LastIndex + 1 || firstIndex <= _base))
        {
            _entries.Clear();
            _base = firstIndex - 1;
        }
    }

    private void Replay(long sequenceNr, SnapshotCompleted completed)
    {
        Replay(sequenceNr, new HardStateChanged(completed.Term, completed.VotedFor));
        Replay(sequenceNr, new JournalIdentified(completed.Journal, completed.Group));
        var content = completed.Newest.Content;
        _snapshots = completed.Snapshots;
        if (completed.DiscardsLog || content.Index > LastIndex)
        {
            _entries.Clear();
            _base = content.Index;
        }

        _configurations.RemoveAll(configuration => completed.DiscardsLog || configuration.Index <= content.Index);
        if (content.ConfigurationIndex > 0)
        {
            _configurations.Insert(0, new StoredConfiguration(content.ConfigurationIndex, content.Configuration));
        }
    }

    private void Replay(long sequenceNr, JournalIdentified identified)
    {
        if ((!_identity.Journal.IsNone && identified.Journal != _identity.Journal)
            || (!_identity.Group.IsNone && identified.Group != _identity.Group))
        {
            AddProblem(
                sequenceNr,
                $"it belongs to journal {identified.Journal} and group {identified.Group}, but earlier events belong to "
                + $"{_identity.Journal} and {_identity.Group}");
        }

        _identity = identified;
    }

    private void Replay(long sequenceNr, HardStateChanged changed)
    {
        if (changed.Term < _term && _term <= TermLimits.MaxTerm)
        {
            AddProblem(sequenceNr, $"the term decreases from {_term} to {changed.Term}");
        }
        else if (changed.Term == _term && !_votedFor.IsNone && changed.VotedFor != _votedFor)
        {
            AddProblem(sequenceNr, $"the server voted twice in term {_term}: for {_votedFor} and for {changed.VotedFor}");
        }

        _term = changed.Term;
        _votedFor = changed.VotedFor;
    }

    private void Replay(long sequenceNr, LogEntry entry)
    {
        if (entry.Index != LastIndex + 1)
        {
            AddProblem(sequenceNr, $"entries {LastIndex + 1} to {entry.Index - 1} are missing before its first entry");
        }

        if (_entries.Count > 0 && entry.Term < _entries[^1].Term)
        {
            AddProblem(sequenceNr, $"the term decreases from {_entries[^1].Term} to {entry.Term} at entry {entry.Index}");
        }

        _entries.Add(new StoredEntry(
            entry.Index, entry.Term, entry.Kind, entry.Data.Bytes.Length, entry.Extensions.Length, entry.Timestamp, sequenceNr)
        {
            Command = describeCommand?.Invoke(entry),
        });
        if (entry.Kind != EntryKind.Configuration)
        {
            return;
        }

        try
        {
            _configurations.Add(new StoredConfiguration(entry.Index, ConfigurationCodec.Decode(entry.Data)));
        }
        catch (MalformedMessageException exception)
        {
            AddProblem(sequenceNr, $"the configuration of entry {entry.Index}: {exception.Message}");
        }
    }

    private void Truncate(long fromIndex)
    {
        if (fromIndex > LastIndex)
        {
            return;
        }

        var kept = _entries.FindLastIndex(entry => entry.Index < fromIndex) + 1;
        _entries.RemoveRange(kept, _entries.Count - kept);
        _configurations.RemoveAll(configuration => configuration.Index >= fromIndex);
    }

    private void AddProblem(long sequenceNr, string description) => _problems.Add(new JournalProblem(sequenceNr, description));
}
