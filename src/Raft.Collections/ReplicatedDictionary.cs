using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Raft.Actors.Common.Logging;
using Raft.Collections.Client;
using Raft.Collections.StateMachine;

namespace Raft.Collections;

/// <inheritdoc cref="IReplicatedDictionary{TKey, TValue}" />
[SuppressMessage(
    "Naming", "CA1711", Justification = "It is a dictionary, but it cannot implement the blocking IDictionary interface.")]
public sealed class ReplicatedDictionary<TKey, TValue> : IReplicatedDictionary<TKey, TValue>
    where TKey : notnull
    where TValue : notnull
{
    private readonly DictionaryFormat<TKey, TValue> _format;
    private readonly KeyValueClient _store;
    private readonly UpdateQueues _updates;

    /// <summary>
    /// Opens a dictionary without contacting the group. A dictionary that has never been written to is empty.
    /// </summary>
    /// <param name="client">
    /// The client of a group that holds dictionaries, such as a group of Raft.Host.
    /// </param>
    /// <param name="name">The dictionary's name within the group. It must not be empty or contain <c>/</c>.</param>
    /// <exception cref="ArgumentException">The name is invalid.</exception>
    /// <exception cref="NotSupportedException">
    /// The key or value type is not supported; the message gives the reason.
    /// </exception>
    public ReplicatedDictionary(RaftClient client, string name)
    {
        ArgumentNullException.ThrowIfNull(client);
        _store = new KeyValueClient(client);
        _format = new DictionaryFormat<TKey, TValue>(name);
        _updates = UpdateQueues.Of(client);
        Client = client;
    }

    internal RaftClient Client { get; }

    /// <summary>Whether the keys are those of a configuration, which cannot have two that differ only in case.</summary>
    internal bool HoldsSettings { get; init; }

    /// <summary>Throws while the dictionary's keys are in another group; null if there is no such group.</summary>
    internal Func<CancellationToken, Task>? CheckGroup { get; init; }

    /// <inheritdoc />
    public Task<Versioned<TValue>?> GetAsync(
        TKey key, ReadConsistency consistency = ReadConsistency.Linearizable, CancellationToken cancellationToken = default) =>
        ReadAsync(key, consistency, null, cancellationToken);

    /// <inheritdoc />
    public Task<Versioned<TValue>?> GetAsync(TKey key, TimeSpan maxStaleness, CancellationToken cancellationToken = default) =>
        ReadAsync(key, ReadConsistency.Bounded, maxStaleness, cancellationToken);

    /// <inheritdoc />
    public async Task<Versioned<IReadOnlyDictionary<TKey, TValue>>> GetAllAsync(CancellationToken cancellationToken = default)
    {
        await RequireGroupAsync(cancellationToken).ConfigureAwait(false);
        var copy = await _store.CopyAsync(_format.Prefix, cancellationToken).ConfigureAwait(false);
        return new(
            copy.Entries.ToDictionary(entry => _format.ReadKey(entry.Key), entry => _format.ReadValue(entry.Key, entry.Value)),
            copy.Index);
    }

    /// <inheritdoc />
    public Task<long> SetAsync(TKey key, TValue value, CancellationToken cancellationToken = default) =>
        SetAsync(key, value, timeToLive: 0, cancellationToken);

    /// <inheritdoc />
    public Task<long> SetAsync(TKey key, TValue value, TimeSpan timeToLive, CancellationToken cancellationToken = default) =>
        SetAsync(key, value, KeyValueCommand.ToMilliseconds(timeToLive), cancellationToken);

    /// <inheritdoc />
    public Task<bool> TryAddAsync(TKey key, TValue value, CancellationToken cancellationToken = default) =>
        TryUpdateAsync(key, value, 0, cancellationToken);

    /// <inheritdoc />
    public Task<bool> TryAddAsync(TKey key, TValue value, TimeSpan timeToLive, CancellationToken cancellationToken = default) =>
        TryUpdateAsync(key, value, 0, timeToLive, cancellationToken);

    /// <inheritdoc />
    public Task<bool> TryUpdateAsync(TKey key, TValue value, long version, CancellationToken cancellationToken = default) =>
        TryPutAsync(key, value, version, timeToLive: 0, wasRead: false, cancellationToken);

    /// <inheritdoc />
    public Task<bool> TryUpdateAsync(
        TKey key, TValue value, long version, TimeSpan timeToLive, CancellationToken cancellationToken = default) =>
        TryPutAsync(key, value, version, KeyValueCommand.ToMilliseconds(timeToLive), wasRead: false, cancellationToken);

    /// <inheritdoc />
    public async Task<bool> TryUpdateAsync(
        TKey key, TValue value, long version, bool keepTimeToLive, CancellationToken cancellationToken = default)
    {
        var put = CreatePut(key, value, version).WithExpiryChoice(keepTimeToLive);
        var result = await ApplyAsync(key, put, version, wasRead: false, cancellationToken).ConfigureAwait(false);
        return result.Kind == KeyValueResultKind.Written;
    }

    /// <inheritdoc />
    public async Task<bool> TryRenewAsync(
        TKey key, TimeSpan timeToLive, long? ifVersion = null, CancellationToken cancellationToken = default)
    {
        var milliseconds = KeyValueCommand.ToMilliseconds(timeToLive);
        var renewal = KeyValueCommand.Renew(_format.WriteKey(key), milliseconds, KeyValueCondition.Of(ifVersion));
        await RequireGroupAsync(cancellationToken).ConfigureAwait(false);
        return (await _store.RenewAsync(renewal, cancellationToken).ConfigureAwait(false)).Kind == KeyValueResultKind.Committed;
    }

    /// <inheritdoc />
    public Task<TValue> AddOrUpdateAsync(
        TKey key, TValue added, Func<TValue, TValue> update, CancellationToken cancellationToken = default) =>
        AddOrUpdateAsync(key, added, update, addedTimeToLive: 0, cancellationToken);

    /// <inheritdoc />
    public Task<TValue> AddOrUpdateAsync(
        TKey key, TValue added, Func<TValue, TValue> update, TimeSpan timeToLive,
        CancellationToken cancellationToken = default) =>
        AddOrUpdateAsync(key, added, update, KeyValueCommand.ToMilliseconds(timeToLive), cancellationToken);

    /// <inheritdoc />
    public async Task<bool> RemoveAsync(TKey key, CancellationToken cancellationToken = default)
    {
        var command = KeyValueCommandCodec.Encode(KeyValueCommand.Delete(_format.WriteKey(key)));
        await RequireGroupAsync(cancellationToken).ConfigureAwait(false);
        return (await _store.ApplyAsync(command, cancellationToken).ConfigureAwait(false)).Existed;
    }

    /// <inheritdoc />
    public async Task<bool> TryCommitAsync(
        Action<DictionaryTransaction<TKey, TValue>> build, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(build);
        var transaction = new DictionaryTransaction<TKey, TValue>(_format);
        build(transaction);
        var command = transaction.Encode();
        await RequireGroupAsync(cancellationToken).ConfigureAwait(false);
        if (HoldsSettings)
        {
            await RefuseSecondSpellingAsync(transaction.SetKeys, transaction.RemovedKeys, cancellationToken)
                .ConfigureAwait(false);
        }

        var checks = transaction.Rewrites.Select(
            write => RefuseLossyRewriteAsync(write.Key, write.Version, wasRead: false, cancellationToken));
        await Task.WhenAll(checks).ConfigureAwait(false);
        var result = await _store.ApplyAsync(command, cancellationToken).ConfigureAwait(false);
        return result.Kind == KeyValueResultKind.Committed;
    }

    /// <inheritdoc />
    public IAsyncEnumerable<DictionaryChange<TKey, TValue>> WatchAsync(CancellationToken cancellationToken = default) =>
        DecodeChangesAsync(_store.FollowAsync(_format.Prefix, new KeyValueCopy(), CancellationToken.None), cancellationToken);

    /// <inheritdoc />
    public IAsyncEnumerable<DictionaryChange<TKey, TValue>> WatchAfterAsync(
        long version, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(version);
        var batches = _store.WatchAsync(_format.Prefix, version, source: default, CancellationToken.None);
        return DecodeChangesAsync(batches, cancellationToken);
    }

    /// <inheritdoc />
    public async Task<QuotaUsage> GetUsageAsync(CancellationToken cancellationToken = default)
    {
        var read = new Read(KeyValueQuery.Usage().Encode());
        var (usage, _) = await _store.ReadAsync<KeyValueQueryResult.Usage>(read, cancellationToken).ConfigureAwait(false);
        return new(usage.KeyCount, usage.UsedBytes, usage.QuotaBytes);
    }

    /// <inheritdoc />
    public Task SetQuotaAsync(long quotaBytes, CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(quotaBytes);
        return _store.ApplyAsync(KeyValueQuota.CreateRequest(quotaBytes), cancellationToken);
    }

    /// <summary>Runs <see cref="CheckGroup"/>. Every request for keys must wait for it.</summary>
    internal Task RequireGroupAsync(CancellationToken cancellationToken) =>
        CheckGroup?.Invoke(cancellationToken) ?? Task.CompletedTask;

    /// <summary>Creates the command that increments a key.</summary>
    internal KeyIncrement CreateIncrement(TKey key, long delta, TimeSpan? timeToLive) =>
        new(_format.WriteKey(key), delta, timeToLive is { } time ? KeyValueCommand.ToMilliseconds(time) : 0);

    private async Task<TValue> AddOrUpdateAsync(
        TKey key, TValue added, Func<TValue, TValue> update, long addedTimeToLive, CancellationToken cancellationToken)
    {
        ArgumentNullException.ThrowIfNull(update);
        var started = Stopwatch.GetTimestamp();
        var timeout = Client.Settings.Timeout;
        using var ticket = _updates.Join(_format.WriteKey(key));
        for (var conflicts = 0; ; conflicts++)
        {
            if (!await ticket.TryTakeTurnAsync(Remaining(conflicts), cancellationToken).ConfigureAwait(false))
            {
                throw TimedOut(conflicts);
            }

            // The read and the write each get a full timeout. With only the remainder, a long queue would make every call time
            // out during its turn, some with an unknown outcome.
            var current = await GetAsync(key, ReadConsistency.Linearizable, cancellationToken).ConfigureAwait(false);
            var value = current is null ? added : ticket.Run(update, current.Value);
            var timeToLive = current is null ? addedTimeToLive : KeyValueCommand.KeepTimeToLive;
            var version = current?.Version ?? 0;
            if (await TryPutAsync(key, value, version, timeToLive, wasRead: true, cancellationToken).ConfigureAwait(false))
            {
                return value;
            }

            // Keep the turn while backing off: the next call in the queue would conflict with the same writer.
            var limit = Math.Min(UpdateQueues.MaxBackoff.TotalMilliseconds, 5 * Math.Pow(2, conflicts));
            await Task.Delay(TimeSpan.FromMilliseconds(limit * Random.Shared.NextDouble()), cancellationToken)
                .ConfigureAwait(false);
        }

        TimeSpan Remaining(int conflicts) =>
            timeout - Stopwatch.GetElapsedTime(started) is { Ticks: > 0 } remaining ? remaining : throw TimedOut(conflicts);

        RaftRequestException TimedOut(int conflicts) => new(new DeadlineExceeded(
            RaftOutcome.NotDone, conflicts,
            $"other updates of the key kept this one waiting for {timeout.TotalSeconds} s; check that the group has a leader, "
                + "spread the updates over more keys, or raise the client's timeout"));
    }

    private async IAsyncEnumerable<DictionaryChange<TKey, TValue>> DecodeChangesAsync(
        IAsyncEnumerable<ImmutableArray<KeyChange>> batches, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        await RequireGroupAsync(cancellationToken).ConfigureAwait(false);
        await foreach (var batch in batches.WithCancellation(cancellationToken).ConfigureAwait(false))
        {
            for (var i = 0; i < batch.Length; i++)
            {
                var (index, key, value) = batch[i];
                yield return new(_format.ReadKey(key), value is { } bytes ? _format.ReadValue(key, bytes) : default, index)
                {
                    IsRemoved = value is null,
                    IsExpired = batch[i].IsExpired,
                    IsLast = i == batch.Length - 1,
                };
            }
        }
    }

    private async Task<Versioned<TValue>?> ReadAsync(
        TKey key, ReadConsistency consistency, TimeSpan? maxStaleness, CancellationToken cancellationToken)
    {
        var stored = _format.WriteKey(key);
        var read = new Read(KeyValueQuery.Get(stored).Encode(), consistency) { MaxStaleness = maxStaleness };
        await RequireGroupAsync(cancellationToken).ConfigureAwait(false);
        var (found, _) = await _store.ReadAsync<KeyValueQueryResult.Value>(read, cancellationToken).ConfigureAwait(false);
        TimeSpan? timeToLive = found.TimeToLive is { } left ? TimeSpan.FromMilliseconds(left) : null;
        return found.Exists ? new(_format.ReadValue(stored, found.Bytes), found.Version) { TimeToLive = timeToLive } : null;
    }

    private async Task<long> SetAsync(TKey key, TValue value, long timeToLive, CancellationToken cancellationToken) =>
        (await PutAsync(key, value, null, timeToLive, wasRead: false, cancellationToken).ConfigureAwait(false)).Version;

    private async Task<bool> TryPutAsync(
        TKey key, TValue value, long version, long timeToLive, bool wasRead, CancellationToken cancellationToken) =>
        (await PutAsync(key, value, version, timeToLive, wasRead, cancellationToken).ConfigureAwait(false)).Kind
        == KeyValueResultKind.Written;

    private KeyValueCommand CreatePut(TKey key, TValue value, long? version) =>
        KeyValueCommand.Put(_format.WriteKey(key), _format.WriteValue(value), KeyValueCondition.Of(version));

    private Task<KeyValueResult> PutAsync(
        TKey key, TValue value, long? version, long timeToLive, bool wasRead, CancellationToken cancellationToken) =>
        ApplyAsync(key, CreatePut(key, value, version) with { TimeToLive = timeToLive }, version, wasRead, cancellationToken);

    private async Task<KeyValueResult> ApplyAsync(
        TKey key, KeyValueCommand put, long? version, bool wasRead, CancellationToken cancellationToken)
    {
        var command = PermanentPuts.CreateRequest(put);
        await RequireGroupAsync(cancellationToken).ConfigureAwait(false);
        if (HoldsSettings)
        {
            await RefuseSecondSpellingAsync([key], [], cancellationToken).ConfigureAwait(false);
        }

        await RefuseLossyRewriteAsync(key, version, wasRead, cancellationToken).ConfigureAwait(false);
        return await _store.ApplyAsync(command, cancellationToken).ConfigureAwait(false);
    }

    /// <summary>Refuses to give a setting a second key, because the configuration would ignore one of the two.</summary>
    private async Task RefuseSecondSpellingAsync(
        IReadOnlyList<TKey> setKeys, IReadOnlyList<TKey> removedKeys, CancellationToken cancellationToken)
    {
        var stored = await GetAllAsync(cancellationToken).ConfigureAwait(false);
        var spellings = stored.Value.Keys.Except(removedKeys).Union(setKeys)
            .ToLookup(static key => $"{key}", StringComparer.OrdinalIgnoreCase);
        if (setKeys.Where(key => spellings[$"{key}"].Count() > 1).ToList() is [var ambiguous, ..])
        {
            throw new RaftRequestException(new InvalidRequest(
                    "the setting was not written: another key differs from it only in case, and the configuration would ignore "
                    + "one of them; spell it like that key, or remove that key"))
                .WithKey(ambiguous);
        }
    }

    /// <summary>
    /// Refuses to replace a value with one that may stem from an incomplete reading of it. That is possible if this process has
    /// read an incomplete value, or if the version comes from a read that another process may have done.
    /// </summary>
    private async Task RefuseLossyRewriteAsync(TKey key, long? version, bool wasRead, CancellationToken cancellationToken)
    {
        var mayBeIncomplete = DictionaryFormat<TKey, TValue>.HasReadIncompleteValue || (version is not null && !wasRead);
        if (!_format.MayHaveProperties || version == 0 || !mayBeIncomplete)
        {
            return;
        }

        var read = new Read(KeyValueQuery.Get(_format.WriteKey(key)).Encode());
        var (stored, _) = await _store.ReadAsync<KeyValueQueryResult.Value>(read, cancellationToken).ConfigureAwait(false);
        if (stored.Exists && (version ?? stored.Version) == stored.Version && _format.FindLostProperty(stored.Bytes) is { } lost)
        {
            throw new RaftRequestException(new InvalidRequest($"the key was not written: {lost.DescribeUnknown()}"))
                .WithKey(key);
        }
    }
}
