using System.Runtime.InteropServices;
using Raft.Actors.Protocol.Payloads;
using Raft.Collections.StateMachine;

namespace Raft.Collections;

/// <summary>
/// An in-memory key-value state machine whose keys and values are bytes. It stores the replicated dictionaries and the data
/// of Raft.Host.
/// </summary>
/// <remarks>
/// A write that would increase the usage beyond the quota is refused (docs/guide/collections.md, Quota).
/// <para>A key whose time has passed is <i>overdue</i>. It stays in the store until a timed command deletes it
/// (<see cref="KeyExpiry"/>). From <see cref="GroupLevel.ExactExpiry"/> on, it is absent meanwhile.</para>
/// <para>Instances are not thread-safe. The server never calls a state machine concurrently.</para>
/// </remarks>
internal sealed class KeyValueStateMachine : IStateMachine, IRestoreObserver, IDiskReserveRule, IQuotaReporter, IOperatorRule,
    IContractSource, ICommandDescriber, ITimedStateMachine, IBuiltInStateMachine, ILevelRule, IClockObserver
{
    // A write over an overdue key reports that key twice, and a command's changes must fit into one message.
    private const int MaxBytesWithExpiries = 48 * 1024;

    private readonly ChangeFeed? _feed;

    // The changes of the command that is being applied. They reference the stored bytes, not the log entry's buffer.
    private readonly List<KeyChange> _changes = [];
    private KeyStore _keys = new();
    private KeyClock _clock;
    private Func<ReplicaTime>? _replicaClock;
    private long _quota = KeyValueQuota.DefaultBytes;

    // The command that is being applied.
    private (long Revision, int Level, bool ReportsExpiries) _command;

    /// <summary>Initializes an empty store.</summary>
    /// <param name="feed">The feed to which every change is published. Start the server with the same feed.</param>
    public KeyValueStateMachine(ChangeFeed feed) => _feed = feed ?? throw new ArgumentNullException(nameof(feed));

    /// <summary>
    /// Initializes a store without a change feed, which supports neither watches nor consistent multi-page reads.
    /// </summary>
    internal KeyValueStateMachine()
    {
    }

    RequestContract? IContractSource.Contract => Contracts.DescribeBuiltIn("dictionaries");

    QuotaLevel IQuotaReporter.Quota => new(_keys.Measure(ReadTime().Now).UsedBytes, _quota);

    TimedCommand? ITimedStateMachine.Next => _keys.Expiry.FindNext(_clock);

    /// <summary>The clock by which the current command finds a key absent; null if a key exists until it is deleted.</summary>
    private KeyClock? CommandTime => _command.Level >= GroupLevel.ExactExpiry ? _clock : null;

    void ITimedStateMachine.UseClock(Func<ReplicaTime> clock) => _replicaClock = clock;

    long IClockObserver.OnClocksRead(long logTime, TimeBounds realTime)
    {
        _clock = _clock.AdvanceTo(logTime);
        var outage = _clock.OutageSinceLastRecord(realTime);
        _clock = _clock.Compare(realTime);
        foreach (var undated in _keys.Expiry.FindUndated())
        {
            var left = _clock.TimeLeftOf(undated);
            var expiry = Date(Math.Max(left - outage, Math.Min(left, -1)));
            if (outage == 0 && expiry.Kind == ExpiryKind.Undated)
            {
                break;
            }

            _keys.Remove(undated);
            _keys.Add(undated with { ExpiresAt = expiry.At, Kind = expiry.Kind });
        }

        return _keys.Expiry.MeasureOverdue(_clock).Keys;
    }

    /// <inheritdoc />
    public object? Apply(in Command command)
    {
        _clock = _clock.AdvanceTo(command.LogTime);
        _command = (command.Revision, command.Level, command.Bytes.Length <= MaxBytesWithExpiries);
        var result = command.Value is null
            ? Execute(command.Bytes, command.Extensions.Span, command.Level)
            : Malformed("a command of the key-value store is bytes, not an object");
        _feed?.AppliedTogether(command.Revision, CollectionsMarshal.AsSpan(_changes));
        _changes.Clear();
        return result.Encode();
    }

    /// <inheritdoc />
    public object? Query(object query)
    {
        var decoded = query switch
        {
            ReadOnlyMemory<byte> bytes => KeyValueQuery.Decode(bytes),
            byte[] bytes => KeyValueQuery.Decode(bytes),
            _ => throw new FormatException($"a key-value store query must be bytes, not {query.GetType().Name}"),
        };
        var (now, estimate) = ReadTime();
        KeyValueQueryResult result = decoded.Kind switch
        {
            KeyValueQueryKind.Get => _keys.Find(decoded.Key, now) is { } found
                ? new KeyValueQueryResult.Value(found.Version, found.Value) { TimeToLive = TimeLeftOf(found, estimate) }
                : new KeyValueQueryResult.Value(0, default),
            KeyValueQueryKind.Count when _keys.Measure(now) is var size => new KeyValueQueryResult.Count(size.Keys, size.Bytes),
            KeyValueQueryKind.Usage when _keys.Measure(now) is var size =>
                new KeyValueQueryResult.Usage(size.Keys, size.UsedBytes, _quota),
            _ => List(decoded, now, estimate),
        };
        return result.Encode();
    }

    /// <summary>Admits removals, expiries, renewals, transactions that set no value, and changes of the quota.</summary>
    /// <inheritdoc />
    public bool MayUseDiskReserve(object command, ReadOnlyMemory<byte> extensions) =>
        command is ReadOnlyMemory<byte> bytes && KeyCommandRules.StoresNothing(bytes);

    int ILevelRule.LevelOf(object command) => command switch
    {
        ReadOnlyMemory<byte> bytes => KeyCommandRules.LevelOf(bytes.Span),
        byte[] bytes => KeyCommandRules.LevelOf(bytes),
        _ => GroupLevel.First,
    };

    bool ICommandDescriber.IsBookkeeping(ReadOnlyMemory<byte> command) => KeyExpiry.IsCommand(command.Span);

    string? ICommandDescriber.Describe(ReadOnlyMemory<byte> command) => KeyCommandRules.Describe(command);

    bool IOperatorRule.RequiresOperator(ReadOnlySpan<byte> command) =>
        KeyValueQuota.IsCommand(command);

    /// <summary>
    /// Gives every key the epoch's revision as its version. A version that a client read earlier may stand for another value,
    /// as in a backup of another group, so no conditional write with such a version may succeed.
    /// </summary>
    /// <inheritdoc />
    public void OnEpochStarted(Epoch epoch)
    {
        _keys.MinVersion = epoch.Revision;
        _clock = _clock.ContinueIn(epoch);
    }

    /// <inheritdoc />
    public IStateMachineSnapshot TakeSnapshot() => new KeyValueSnapshot(_keys.ToImmutable(), _quota, _keys.MinVersion, _clock);

    /// <inheritdoc />
    public IStateMachineRestore BeginRestore() => new KeyValueRestore(restored =>
    {
        _keys = new KeyStore(restored.Entries, restored.Expiry, restored.Bytes);
        _clock = restored.Clock;
        _quota = restored.Quota;
    });

    private static KeyValueResult Malformed(string reason) =>
        new(KeyValueResultKind.Malformed, Existed: false, Version: 0, reason);

    private static long? TimeLeftOf(KeyValueEntry? entry, in KeyClock clock) =>
        entry is ExpiringEntry expiring ? Math.Max(0, clock.TimeLeftOf(expiring)) : null;

    private static bool IsConditionMet(in KeyValueCommand command, KeyValueEntry? current)
    {
        // A put that keeps the time of a key that has just expired would otherwise make it permanent.
        var needsKey = command.Kind == KeyValueCommandKind.Renew || command.TimeToLive == KeyValueCommand.KeepTimeToLive;
        return command.Condition.IsSatisfiedBy(current) && (current is not null || !needsKey);
    }

    /// <summary>
    /// Returns the time by which a query finds a key absent, and the one by which it says how much is left. Only the log decides
    /// the first, so that no later read finds the key again. The second also runs in an idle group.
    /// </summary>
    private (KeyClock? Now, KeyClock Estimate) ReadTime() => _replicaClock?.Invoke() is var (logTime, estimate, level)
        ? (level >= GroupLevel.ExactExpiry ? _clock.AdvanceTo(logTime) : null, _clock.AdvanceTo(estimate))
        : (CommandTime, _clock);

    private KeyValueQueryResult List(KeyValueQuery query, KeyClock? now, KeyClock estimate) => query.Kind switch
    {
        KeyValueQueryKind.Page => _keys.List(now).Page(query, _feed?.Last ?? 0, _keys.Expiry),
        KeyValueQueryKind.Range => _keys.List(now).Range(query, entry => TimeLeftOf(entry, estimate), estimate),
        _ => _keys.List(now).Keys(query, entry => TimeLeftOf(entry, estimate)),
    };

    private KeyValueResult Execute(ReadOnlyMemory<byte> bytes, ReadOnlySpan<byte> extensions, int level)
    {
        if (KeyValueQuota.IsCommand(bytes.Span))
        {
            return SetQuota(bytes);
        }

        if (KeyExpiry.IsCommand(bytes.Span))
        {
            return DeleteExpired();
        }

        if (KeyValueTransaction.IsTransaction(bytes.Span))
        {
            return Commit(bytes, extensions);
        }

        // Below their level, these commands are malformed, as they are for the releases that lack them.
        if (level >= GroupLevel.ExactExpiry && KeyIncrement.Decode(bytes) is { } increment)
        {
            return Increment(increment);
        }

        if (level >= GroupLevel.ExactExpiry && PrefixDeletion.Decode(bytes) is { } deletion)
        {
            return DeletePrefix(deletion);
        }

        return KeyValueCommandCodec.TryDecode(bytes, out var change, out var error)
            ? RefusalOfUnstatedExpiry([change], extensions) ?? Apply(in change, checksQuota: true)
            : Malformed(error);
    }

    /// <summary>
    /// Returns the refusal of a conditional put that would end a key's expiry without saying so, or null. Some programs mean to
    /// keep the time, and others to make the key permanent.
    /// </summary>
    private KeyValueResult? RefusalOfUnstatedExpiry(ReadOnlySpan<KeyValueCommand> commands, ReadOnlySpan<byte> extensions)
    {
        for (var position = 0; position < commands.Length && _command.Level >= GroupLevel.RealTimeExpiry; position++)
        {
            ref readonly var command = ref commands[position];
            var isUnstated = command is { Kind: KeyValueCommandKind.Put, TimeToLive: 0, Condition.Kind: > ConditionKind.Absent }
                && !PermanentPuts.Contains(extensions, position);
            if (isUnstated && _keys.Expiry.Count > 0 && Find(command.Key) is ExpiringEntry current
                && command.Condition.IsSatisfiedBy(current))
            {
                return KeyValueResult.RefuseUnstatedExpiry(current.Version);
            }
        }

        return null;
    }

    /// <summary>
    /// Returns the refusal of a change that grows the usage beyond the quota, or null. A store that is already above its quota
    /// accepts every change that does not grow it.
    /// </summary>
    private KeyValueResult? RefusalOf(long growth)
    {
        var stored = _keys.Measure(now: null).UsedBytes;
        if (growth <= 0 || stored + growth <= _quota)
        {
            return null;
        }

        // Overdue keys do not count, but they do take memory until they are deleted.
        var used = _keys.Measure(CommandTime).UsedBytes;
        used += Math.Max(0, stored - used - Math.Max(_quota, KeyValueQuota.DefaultBytes));
        return used + growth > _quota ? KeyValueResult.Refused(new QuotaExceeded(used, growth, _quota)) : null;
    }

    private KeyValueResult SetQuota(ReadOnlyMemory<byte> command)
    {
        if (!KeyValueQuota.TryDecode(command, out var quota))
        {
            return Malformed("the quota is not a positive 64-bit number");
        }

        _quota = quota;
        return new KeyValueResult(KeyValueResultKind.Committed, Existed: false, _command.Revision);
    }

    private KeyValueResult Commit(ReadOnlyMemory<byte> transaction, ReadOnlySpan<byte> extensions)
    {
        if (!KeyValueTransaction.TryDecode(transaction, out var commands, out var error))
        {
            return Malformed(error);
        }

        if (!commands.All(command => IsConditionMet(in command, Find(command.Key))))
        {
            return new KeyValueResult(KeyValueResultKind.ConditionFailed, Existed: false, Version: 0);
        }

        if (RefusalOfUnstatedExpiry(commands.AsSpan(), extensions) is { } ambiguity)
        {
            return ambiguity;
        }

        // Only the net growth counts, so a transaction may remove one key to make room for another.
        if (RefusalOf(commands.Sum(command => KeyValueQuota.GrowthOf(in command, Find(command.Key)))) is { } refusal)
        {
            return refusal;
        }

        foreach (var command in commands)
        {
            Apply(in command, checksQuota: false);
        }

        return new KeyValueResult(KeyValueResultKind.Committed, Existed: false, _command.Revision);
    }

    private KeyValueResult Apply(in KeyValueCommand command, bool checksQuota)
    {
        var stored = _keys.Find(command.Key, now: null);
        var current = CommandTime is { } now && stored is not null && stored.IsOverdue(now) ? null : stored;
        var existed = current is not null;
        if (!IsConditionMet(in command, current))
        {
            return new KeyValueResult(KeyValueResultKind.ConditionFailed, existed, current?.Version ?? 0);
        }

        if (command.Kind == KeyValueCommandKind.Check)
        {
            return new KeyValueResult(KeyValueResultKind.Committed, existed, current?.Version ?? 0);
        }

        if (checksQuota && RefusalOf(KeyValueQuota.GrowthOf(in command, current)) is { } refusal)
        {
            return refusal;
        }

        if (command.Kind == KeyValueCommandKind.Delete)
        {
            if (stored is not null)
            {
                Delete(stored, isExpired: !existed);
            }

            return new KeyValueResult(KeyValueResultKind.Deleted, existed, _command.Revision);
        }

        if (stored is not null && !existed && _command.ReportsExpiries)
        {
            Delete(stored, isExpired: true);
        }
        else if (stored is not null)
        {
            _keys.Remove(stored);
        }

        if (command.Kind == KeyValueCommandKind.Renew)
        {
            // Nobody can renew a key during an outage, so that must not count.
            _keys.Add(new ExpiringEntry(current!.Key, current.Value, current.Version, _clock.Now + command.TimeToLive));
            return new KeyValueResult(KeyValueResultKind.Committed, existed, current.Version);
        }

        // Copy the bytes, because the decoded slices would keep the log entry's whole buffer in memory.
        var key = stored?.Key ?? command.Key.ToArray();
        var expiry = FindExpiry(command.TimeToLive, current);
        var written = KeyValueEntry.Create(key, command.Value.ToArray(), _command.Revision, expiry);
        _keys.Add(written);
        _changes.Add(new KeyChange(_command.Revision, written.Key, written.Value));
        if (written is ExpiringEntry expiring && stored is null)
        {
            _keys.Expiry.OnWritten(expiring, _clock);
        }

        return new KeyValueResult(KeyValueResultKind.Written, existed, _command.Revision);
    }

    private KeyValueResult Increment(KeyIncrement increment)
    {
        var current = Find(increment.Key);
        var timeLeft = TimeLeftOf(current, _clock);
        var unchanged = new KeyValueResult(KeyValueResultKind.NotANumber, current is not null, current?.Version ?? 0);
        if ((current is null ? 0 : KeyIncrement.Parse(current.Value.Span)) is not { } number)
        {
            return unchanged;
        }

        // A permanent key gets the time too, so that a counter which an operator has set cannot block its user for good. An
        // existing key grows by a few bytes at most, and a full quota must not stop its count.
        var timeToLive = timeLeft is null ? increment.TimeToLive : KeyValueCommand.KeepTimeToLive;
        timeLeft = timeToLive > 0 ? timeToLive : timeLeft;
        if (increment.AddTo(number) is not { } sum)
        {
            if (current is not null && timeToLive > 0)
            {
                _keys.Remove(current);
                _keys.Add(KeyValueEntry.Create(current.Key, current.Value, current.Version, Date(timeToLive)));
            }

            return unchanged with { Kind = KeyValueResultKind.OutOfRange, Number = number, TimeToLive = timeLeft };
        }

        var put = KeyValueCommand.Put(increment.Key, KeyIncrement.Format(sum)) with { TimeToLive = timeToLive };
        var result = Apply(in put, checksQuota: current is null);
        return result.Refusal is null
            ? result with { Kind = KeyValueResultKind.Incremented, Number = sum, TimeToLive = timeLeft }
            : result;
    }

    private KeyValueResult DeletePrefix(PrefixDeletion deletion)
    {
        var (matches, hasMore) = _keys.List(CommandTime).FindToDelete(deletion.Prefix);
        var deleted = hasMore && !deletion.AllowsPart ? [] : matches;
        deleted.ForEach(entry => Delete(entry, isExpired: false));
        var kind = hasMore ? KeyValueResultKind.PrefixHasMore : KeyValueResultKind.PrefixDeleted;
        return new KeyValueResult(kind, Existed: matches.Count > 0, _command.Revision) { Number = deleted.Count };
    }

    private KeyValueResult DeleteExpired()
    {
        _keys.Expiry.SelectBatch(_clock).ForEach(entry => Delete(entry, isExpired: true));
        return new KeyValueResult(KeyValueResultKind.Committed, Existed: false, _command.Revision);
    }

    private void Delete(KeyValueEntry entry, bool isExpired)
    {
        _keys.Remove(entry);
        _changes.Add(new KeyChange(_command.Revision, entry.Key, null) { IsExpired = isExpired });
    }

    private (long At, ExpiryKind Kind)? FindExpiry(long timeToLive, KeyValueEntry? current) => timeToLive switch
    {
        0 => null,
        KeyValueCommand.KeepTimeToLive => current?.Expiry,
        _ => Date(timeToLive),
    };

    /// <summary>Returns the expiry that a write sets, which goes by real time as soon as the clocks allow.</summary>
    private (long At, ExpiryKind Kind) Date(long timeToLive)
    {
        if (_clock.PrepareWrite(_keys.Expiry.HasRealTimeKeys) is not { } prepared)
        {
            return (_clock.Now + timeToLive, _clock.Origin is null ? ExpiryKind.LogTime : ExpiryKind.Undated);
        }

        _clock = prepared;
        return (_clock.Elapsed + timeToLive, ExpiryKind.RealTime);
    }

    private KeyValueEntry? Find(ReadOnlyMemory<byte> key) => _keys.Find(key, CommandTime);
}
