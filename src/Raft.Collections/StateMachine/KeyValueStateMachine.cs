using System.Text;
using Raft.Actors.Protocol.Payloads;
using Raft.Collections.StateMachine;

namespace Raft.Collections;

/// <summary>
/// An in-memory key-value state machine whose keys and values are bytes. It stores the replicated dictionaries and the data
/// of Raft.Host.
/// </summary>
/// <remarks>
/// The entries form an immutable sorted set, so a change takes O(log n) time and all replicas iterate in the same order. A
/// snapshot shares the current set; later changes copy the affected nodes instead of modifying them.
/// <para>A write that would increase the usage beyond the quota is refused (docs/guide/collections.md, Quota).</para>
/// <para>A key with a time to live exists until a timed command has deleted it (<see cref="KeyExpiry"/>).</para>
/// <para>Instances are not thread-safe. The server never calls a state machine concurrently.</para>
/// </remarks>
internal sealed class KeyValueStateMachine : IStateMachine, IRestoreObserver, IDiskReserveRule, IQuotaReporter, IOperatorRule,
    IContractSource, ICommandDescriber, ITimedStateMachine, IBuiltInStateMachine
{
    private readonly ChangeFeed? _feed;
    private ImmutableSortedSet<KeyValueEntry>.Builder _entries = ImmutableSortedSet.CreateBuilder(KeyOrder.Instance);
    private KeyExpiry _expiry = new();
    private KeyClock _clock;
    private Func<long>? _estimateLogTime;
    private long _bytes;
    private long _quota = KeyValueQuota.DefaultBytes;

    // The lowest version that any key shows. Rewriting the entries instead would need memory that a restore has not checked.
    private long _minVersion;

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

    QuotaLevel IQuotaReporter.Quota => new(UsedBytes, _quota);

    TimedCommand? ITimedStateMachine.Next => _expiry.FindNext(_clock);

    private long UsedBytes =>
        _bytes + ((long)_entries.Count * KeyValueQuota.EntryOverhead) + ((long)_expiry.Count * KeyValueQuota.ExpiryOverhead);

    void ITimedStateMachine.UseLogTimeEstimate(Func<long> estimate) => _estimateLogTime = estimate;

    /// <inheritdoc />
    public object? Apply(in Command command)
    {
        _clock = _clock.AdvanceTo(command.LogTime);
        if (command.Value is not null)
        {
            _feed?.Applied(command.Revision, null);
            return Malformed("a command of the key-value store is bytes, not an object").Encode();
        }

        if (KeyValueQuota.IsCommand(command.Bytes.Span))
        {
            _feed?.Applied(command.Revision, null);
            return SetQuota(command.Bytes, command.Revision).Encode();
        }

        if (KeyExpiry.IsCommand(command.Bytes.Span))
        {
            return DeleteExpired(command.Revision).Encode();
        }

        if (KeyValueTransaction.IsTransaction(command.Bytes.Span))
        {
            var changes = new List<KeyChange>();
            var outcome = Commit(command.Bytes, command.Revision, changes);
            _feed?.AppliedTogether(command.Revision, [.. changes]);
            return outcome.Encode();
        }

        var result = KeyValueCommandCodec.TryDecode(command.Bytes, out var change, out var error)
            ? Apply(in change, command.Revision, checksQuota: true)
            : Malformed(error);
        _feed?.Applied(command.Revision, ChangeOf(result, in change, command.Revision));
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
        KeyValueQueryResult result = decoded.Kind switch
        {
            KeyValueQueryKind.Get => Find(decoded.Key) is { } found
                ? new KeyValueQueryResult.Value(found.Version, found.Value) { TimeToLive = EstimateTimeLeft(found) }
                : new KeyValueQueryResult.Value(0, default),
            KeyValueQueryKind.Count => new KeyValueQueryResult.Count(_entries.Count, _bytes),
            KeyValueQueryKind.Usage => new KeyValueQueryResult.Usage(_entries.Count, UsedBytes, _quota),
            KeyValueQueryKind.Page => KeyValueList.Page(_entries.ToImmutable(), decoded, _minVersion, _feed?.Last ?? 0),
            _ => KeyValueList.Keys(_entries.ToImmutable(), decoded, _minVersion, EstimateTimeLeft),
        };
        return result.Encode();
    }

    /// <summary>Admits removals, expiries, renewals, transactions that set no value, and changes of the quota.</summary>
    /// <inheritdoc />
    public bool MayUseDiskReserve(object command, ReadOnlyMemory<byte> extensions) =>
        command is ReadOnlyMemory<byte> bytes
        && (KeyValueQuota.IsCommand(bytes.Span) || KeyExpiry.IsCommand(bytes.Span)
            || (KeyValueTransaction.IsTransaction(bytes.Span)
                ? KeyValueTransaction.TryDecode(bytes, out var changes, out _)
                    && changes.All(static change => change.Kind != KeyValueCommandKind.Put)
                : KeyValueCommandCodec.TryDecode(bytes, out var single, out _) && single.Kind != KeyValueCommandKind.Put));

    bool ICommandDescriber.IsBookkeeping(ReadOnlyMemory<byte> command) => KeyExpiry.IsCommand(command.Span);

    string? ICommandDescriber.Describe(ReadOnlyMemory<byte> command)
    {
        if (KeyExpiry.IsCommand(command.Span))
        {
            return "Delete expired keys";
        }

        if (KeyValueTransaction.IsTransaction(command.Span))
        {
            return KeyValueTransaction.TryDecode(command, out var changes, out _)
                ? string.Join(", ", changes.Select(Text))
                : null;
        }

        return KeyValueCommandCodec.TryDecode(command, out var single, out _) ? Text(single) : null;

        static string Text(KeyValueCommand change) =>
            $"{change.Kind} {Encoding.UTF8.GetString(change.Key.Span)}{(change.Condition == default ? null : " (conditional)")}"
            + (change.TimeToLive > 0 ? $" for {change.TimeToLive} ms" : null);
    }

    bool IOperatorRule.RequiresOperator(ReadOnlySpan<byte> command) =>
        KeyValueQuota.IsCommand(command);

    /// <summary>
    /// Gives every key the epoch's revision as its version. A version that a client read earlier may stand for another value,
    /// as in a backup of another group, so no conditional write with such a version may succeed.
    /// </summary>
    /// <inheritdoc />
    public void OnEpochStarted(Epoch epoch)
    {
        _minVersion = epoch.Revision;
        _clock = _clock.ContinueIn(epoch);
    }

    /// <inheritdoc />
    public IStateMachineSnapshot TakeSnapshot() => new KeyValueSnapshot(_entries.ToImmutable(), _quota, _minVersion, _clock);

    /// <inheritdoc />
    public IStateMachineRestore BeginRestore() => new KeyValueRestore(restored =>
    {
        _entries = restored.Entries;
        _expiry = restored.Expiry;
        _clock = restored.Clock;
        _bytes = restored.Bytes;
        _quota = restored.Quota;
        _minVersion = 0;
    });

    private static KeyValueResult Malformed(string reason) =>
        new(KeyValueResultKind.Malformed, Existed: false, Version: 0, reason);

    /// <summary>
    /// Returns the change to publish to watchers, if any. It references the stored bytes, because the command's bytes are
    /// part of a log entry's buffer.
    /// </summary>
    private KeyChange? ChangeOf(KeyValueResult result, in KeyValueCommand command, long revision) => result switch
    {
        { Kind: KeyValueResultKind.Written } when Find(command.Key) is { } entry =>
            new KeyChange(revision, entry.Key, entry.Value),
        { Kind: KeyValueResultKind.Deleted, Existed: true } => new KeyChange(revision, command.Key.ToArray(), null),
        _ => null,
    };

    private static long Size(KeyValueEntry entry) => entry.Key.Length + (long)entry.Value.Length;

    /// <summary>Returns the bytes by which a command changes the usage, given its key's current entry.</summary>
    private static long GrowthOf(in KeyValueCommand command, KeyValueEntry? current)
    {
        var wasExpiring = current is ExpiringEntry;
        var isExpiring = command.TimeToLive > 0 || (command.TimeToLive == KeyValueCommand.KeepTimeToLive && wasExpiring);
        var before = current is null ? 0 : Size(current) + OverheadOf(wasExpiring);
        return command.Kind switch
        {
            KeyValueCommandKind.Put => command.Key.Length + command.Value.Length + OverheadOf(isExpiring) - before,
            KeyValueCommandKind.Delete => -before,
            KeyValueCommandKind.Renew when !wasExpiring => KeyValueQuota.ExpiryOverhead,
            _ => 0,
        };

        static int OverheadOf(bool isExpiring) => KeyValueQuota.EntryOverhead + (isExpiring ? KeyValueQuota.ExpiryOverhead : 0);
    }

    private static bool IsConditionMet(in KeyValueCommand command, KeyValueEntry? current)
    {
        // A put that keeps the time of a key that has just expired would otherwise make it permanent.
        var needsKey = command.Kind == KeyValueCommandKind.Renew || command.TimeToLive == KeyValueCommand.KeepTimeToLive;
        return command.Condition.IsSatisfiedBy(current) && (current is not null || !needsKey);
    }

    /// <summary>
    /// Returns the refusal of a change that grows the usage beyond the quota, or null. A store that is already above its quota
    /// accepts every change that does not grow it.
    /// </summary>
    private KeyValueResult? RefusalOf(long growth) => growth > 0 && UsedBytes + growth > _quota
        ? KeyValueResult.Refused(new QuotaExceeded(UsedBytes, growth, _quota))
        : null;

    private KeyValueResult SetQuota(ReadOnlyMemory<byte> command, long revision)
    {
        if (!KeyValueQuota.TryDecode(command, out var quota))
        {
            return Malformed("the quota is not a positive 64-bit number");
        }

        _quota = quota;
        return new KeyValueResult(KeyValueResultKind.Committed, Existed: false, revision);
    }

    private KeyValueResult Commit(ReadOnlyMemory<byte> transaction, long revision, List<KeyChange> changes)
    {
        if (!KeyValueTransaction.TryDecode(transaction, out var commands, out var error))
        {
            return Malformed(error);
        }

        if (!commands.All(command => IsConditionMet(in command, Find(command.Key))))
        {
            return new KeyValueResult(KeyValueResultKind.ConditionFailed, Existed: false, Version: 0);
        }

        // Only the net growth counts, so a transaction may remove one key to make room for another.
        if (RefusalOf(commands.Sum(command => GrowthOf(in command, Find(command.Key)))) is { } refusal)
        {
            return refusal;
        }

        foreach (var command in commands)
        {
            if (ChangeOf(Apply(in command, revision, checksQuota: false), in command, revision) is { } change)
            {
                changes.Add(change);
            }
        }

        return new KeyValueResult(KeyValueResultKind.Committed, Existed: false, revision);
    }

    private KeyValueResult Apply(in KeyValueCommand command, long revision, bool checksQuota)
    {
        var current = Find(command.Key);
        var existed = current is not null;
        if (!IsConditionMet(in command, current))
        {
            return new KeyValueResult(KeyValueResultKind.ConditionFailed, existed, current?.Version ?? 0);
        }

        if (command.Kind == KeyValueCommandKind.Check)
        {
            return new KeyValueResult(KeyValueResultKind.Committed, existed, current?.Version ?? 0);
        }

        if (checksQuota && RefusalOf(GrowthOf(in command, current)) is { } refusal)
        {
            return refusal;
        }

        if (current is not null)
        {
            Remove(current);
        }

        if (command.Kind == KeyValueCommandKind.Delete)
        {
            return new KeyValueResult(KeyValueResultKind.Deleted, existed, revision);
        }

        var expiresAt = FindExpiry(command.TimeToLive, current);
        if (command.Kind == KeyValueCommandKind.Renew)
        {
            Add(current!.Key, current.Value, current.Version, expiresAt);
            return new KeyValueResult(KeyValueResultKind.Committed, existed, current.Version);
        }

        // Copy the bytes, because the decoded slices would keep the log entry's whole buffer in memory.
        Add(current?.Key ?? command.Key.ToArray(), command.Value.ToArray(), revision, expiresAt);
        return new KeyValueResult(KeyValueResultKind.Written, existed, revision);
    }

    private KeyValueResult DeleteExpired(long revision)
    {
        var batch = _expiry.SelectBatch(_clock);
        batch.ForEach(Remove);
        var changes = batch.Select(entry => new KeyChange(revision, entry.Key, null) { IsExpired = true });
        _feed?.AppliedTogether(revision, [.. changes]);
        return new KeyValueResult(KeyValueResultKind.Committed, Existed: false, revision);
    }

    private long? FindExpiry(long timeToLive, KeyValueEntry? current) => timeToLive switch
    {
        0 => null,
        KeyValueCommand.KeepTimeToLive => (current as ExpiringEntry)?.ExpiresAt,
        _ => _clock.Now + timeToLive,
    };

    // An idle group applies no command, so its clock stands still between the entries.
    private long? EstimateTimeLeft(KeyValueEntry entry) => entry is ExpiringEntry expiring
        ? Math.Max(0, expiring.ExpiresAt - _clock.AdvanceTo(_estimateLogTime?.Invoke() ?? 0).Now)
        : null;

    private void Add(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, long version, long? expiresAt)
    {
        var entry = expiresAt is { } at ? new ExpiringEntry(key, value, version, at) : new KeyValueEntry(key, value, version);
        _entries.Add(entry);
        _bytes += Size(entry);
        if (entry is ExpiringEntry expiring)
        {
            _expiry.Add(expiring);
        }
    }

    private void Remove(KeyValueEntry entry)
    {
        _entries.Remove(entry);
        _bytes -= Size(entry);
        if (entry is ExpiringEntry expiring)
        {
            _expiry.Remove(expiring);
        }
    }

    private KeyValueEntry? Find(ReadOnlyMemory<byte> key) =>
        _entries.TryGetValue(KeyValueEntry.Probe(key), out var found) && found.Version > 0 ? found.AtLeast(_minVersion) : null;
}
