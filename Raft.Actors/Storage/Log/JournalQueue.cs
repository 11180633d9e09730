using Raft.Actors.Common.Telemetry;

namespace Raft.Actors.Storage.Log;

/// <summary>
/// Queues a node's journal events for group commit: one write is in flight, and the events that accumulate meanwhile form the
/// next write. It also holds the actions that must wait for durability, such as responding to a vote request or acknowledging
/// entries.
/// </summary>
/// <remarks>
/// Events keep the order in which the node added them. Consecutive appends are merged into events of bounded size. An append
/// that replaces a suffix of the log starts a new event, whose first index marks the truncation point.
/// </remarks>
/// <param name="maxEntriesPerEvent">The maximum number of entries in one event.</param>
/// <param name="maxBytesPerEvent">The maximum size of one event. A larger entry gets an event of its own.</param>
/// <param name="metrics">Records each write; may be null.</param>
internal sealed class JournalQueue(int maxEntriesPerEvent, long maxBytesPerEvent, ServerMetrics? metrics = null)
{
    private readonly ImmutableArray<IJournalEvent>.Builder _queued = ImmutableArray.CreateBuilder<IJournalEvent>();
    private readonly ImmutableArray<LogEntry>.Builder _entries = ImmutableArray.CreateBuilder<LogEntry>();
    private long _entryBytes;
    private List<PendingAction> _afterQueued = [];
    private List<PendingAction> _afterInFlight = [];
    private TimeSpan _startedAt;
    private long _writesStarted;
    private int _queuedEntries;
    private int _queuedOthers;
    private int _entriesInFlight;
    private int _othersInFlight;
    private int _eventsInFlight;

    // The last queued entry and the last entry in flight, each with the number of truncations before it. A write queued
    // before a truncation must not mark the replacement entries as durable.
    private (long Index, long Truncations) _queuedEnd;
    private (long Index, long Truncations) _inFlightEnd;
    private long _truncations;

    /// <summary>Whether a write is in flight.</summary>
    public bool IsWriting { get; private set; }

    /// <summary>Whether events are queued and no write is in flight.</summary>
    public bool IsWriteDue => !IsWriting && HasQueuedEvents;

    /// <summary>Whether any write has become durable.</summary>
    public bool HasWritten => _writesStarted > (IsWriting ? 1 : 0);

    /// <summary>Whether no events are queued or in flight, so that all events are durable.</summary>
    public bool IsEmpty => !IsWriting && !HasQueuedEvents;

    /// <summary>The index of the last durable entry. It decreases when the log is truncated.</summary>
    public long DurableIndex { get; private set; }

    /// <summary>
    /// The sequence number of the write after which all events added so far are durable; 0 if they already are.
    /// </summary>
    public long AwaitedWrite
    {
        get
        {
            if (HasQueuedEvents)
            {
                return _writesStarted + 1;
            }

            if (IsWriting)
            {
                return _writesStarted;
            }

            return 0;
        }
    }

    /// <summary>The amount of pending work, including the write in flight.</summary>
    public JournalQueueSize Size => new(
        _entriesInFlight + _queuedEntries, _othersInFlight + _queuedOthers, _afterInFlight.Count + _afterQueued.Count);

    private bool HasQueuedEvents => _queued.Count > 0 || _entries.Count > 0;

    /// <summary>Sets the durable index after recovery from the journal.</summary>
    public void Recovered(long durableIndex) => DurableIndex = durableIndex;

    /// <summary>Returns how long the current write has been in flight, or zero if there is none.</summary>
    public TimeSpan WriteAge(TimeSpan now) => IsWriting ? now - _startedAt : TimeSpan.Zero;

    /// <summary>Queues an event without entries, such as a change of term or vote.</summary>
    public void Add(IJournalEvent change)
    {
        CloseEvent();
        _queued.Add(change);
        _queuedOthers++;
    }

    /// <summary>Queues the event of a snapshot that replaces the whole log.</summary>
    /// <param name="replaced">The event.</param>
    /// <param name="baseIndex">The snapshot's index, which becomes durable with the event.</param>
    /// <param name="keptIndex">
    /// The index up to which entries that are already durable remain valid, because they are committed.
    /// </param>
    public void AddReplacement(IJournalEvent replaced, long baseIndex, long keptIndex)
    {
        Truncated(keptIndex + 1);
        _queued.Add(replaced);
        _queuedOthers++;
        _queuedEnd = (baseIndex, _truncations);
    }

    /// <summary>Queues an entry that was appended to the log.</summary>
    public void Add(LogEntry entry)
    {
        if (_entries.Count == maxEntriesPerEvent || (_entries.Count > 0 && _entryBytes + entry.Size > maxBytesPerEvent))
        {
            CloseEvent();
        }

        _entries.Add(entry);
        _entryBytes += entry.Size;
        _queuedEntries++;
        _queuedEnd = (entry.Index, _truncations);
    }

    /// <summary>Records that the log was truncated from an index. The replacement entries are queued next.</summary>
    public void Truncated(long fromIndex)
    {
        CloseEvent();
        _truncations++;
        _queuedEnd = (Math.Min(_queuedEnd.Index, fromIndex - 1), _truncations);
        DurableIndex = Math.Min(DurableIndex, fromIndex - 1);
    }

    /// <summary>Runs an action once all queued events are durable, or immediately if they already are.</summary>
    /// <param name="action">The action.</param>
    /// <param name="key">
    /// If set, the action replaces one with an equal key that waits for the same write. Requests that are repeated while the
    /// disk hangs then get a single response.
    /// </param>
    public void WhenDurable(Action action, object? key = null)
    {
        if (AwaitedWrite == 0)
        {
            action();
            return;
        }

        var waiting = HasQueuedEvents ? _afterQueued : _afterInFlight;
        var position = key is null ? -1 : waiting.FindIndex(other => key.Equals(other.Key));
        if (position < 0)
        {
            waiting.Add(new PendingAction(action, key));
        }
        else
        {
            waiting[position] = new PendingAction(action, key);
        }
    }

    /// <summary>Starts the next write if events are queued and no write is in flight.</summary>
    /// <param name="now">The current time, for <see cref="WriteAge"/>.</param>
    /// <param name="events">The events to persist together; empty if no write is due.</param>
    public bool TryBeginWrite(TimeSpan now, out ImmutableArray<IJournalEvent> events)
    {
        if (!IsWriteDue)
        {
            events = [];
            return false;
        }

        CloseEvent();
        events = _queued.DrainToImmutable();
        (_afterInFlight, _afterQueued) = (_afterQueued, _afterInFlight);
        _inFlightEnd = _queuedEnd;
        _entriesInFlight = _queuedEntries;
        _queuedEntries = 0;
        _othersInFlight = _queuedOthers;
        _queuedOthers = 0;
        _eventsInFlight = events.Length;
        _startedAt = now;
        _writesStarted++;
        IsWriting = true;
        return true;
    }

    /// <summary>Records that one event of the current write is durable.</summary>
    /// <returns>Whether the whole write is durable, in which case the caller must call <see cref="Complete"/>.</returns>
    public bool OnPersisted() => --_eventsInFlight == 0;

    /// <summary>
    /// Completes the current write: advances <see cref="DurableIndex"/> and runs the actions that were waiting for it.
    /// </summary>
    public void Complete()
    {
        IsWriting = false;
        metrics?.RecordJournalWrite(_startedAt, _entriesInFlight);
        _entriesInFlight = 0;
        _othersInFlight = 0;
        if (_inFlightEnd.Truncations == _truncations)
        {
            DurableIndex = Math.Max(DurableIndex, _inFlightEnd.Index);
        }

        var actions = _afterInFlight;
        _afterInFlight = [];
        foreach (var waiting in actions)
        {
            waiting.Action();
        }
    }

    private void CloseEvent()
    {
        if (_entries.Count > 0)
        {
            _queued.Add(new EntriesAppended(_entries.DrainToImmutable()));
            _entryBytes = 0;
        }
    }

    private readonly record struct PendingAction(Action Action, object? Key);
}

/// <summary>The amount of work that is waiting for a node's journal.</summary>
/// <param name="Entries">The number of log entries that are not durable yet.</param>
/// <param name="Others">The number of events without entries, such as term changes, votes and snapshots.</param>
/// <param name="Actions">The number of actions, mostly responses, that are waiting for durability.</param>
internal readonly record struct JournalQueueSize(int Entries, int Others, int Actions);
