using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;
using Raft.Actors.Client;
using Raft.Collections.Client;
using Raft.Collections.KeyValue;

namespace Raft.Collections;

/// <inheritdoc cref="IReplicatedDictionary{TKey, TValue}" />
[SuppressMessage("Naming", "CA1711", Justification = "It is a dictionary, but it cannot implement the blocking IDictionary interface.")]
public sealed class ReplicatedDictionary<TKey, TValue> : IReplicatedDictionary<TKey, TValue>
    where TKey : notnull
    where TValue : notnull
{
    private readonly DictionaryFormat<TKey, TValue> _format;
    private readonly KeyValueClient _store;

    /// <summary>
    /// Opens a dictionary without contacting the group. A dictionary that has never been written to is empty.
    /// </summary>
    /// <param name="client">
    /// The client of a group whose state machine is a <see cref="KeyValueStateMachine"/>, such as a group of Raft.Host.
    /// </param>
    /// <param name="name">The dictionary's name within the group. It must not be empty or contain <c>/</c>.</param>
    /// <exception cref="ArgumentException">The name is invalid.</exception>
    /// <exception cref="NotSupportedException">
    /// The key or value type is not supported; the message gives the reason.
    /// </exception>
    public ReplicatedDictionary(RaftClient client, string name)
    {
        ArgumentNullException.ThrowIfNull(client);
        (_store, _format) = (new KeyValueClient(client), new DictionaryFormat<TKey, TValue>(name));
    }

    /// <inheritdoc />
    public Task<Versioned<TValue>?> GetAsync(
        TKey key, ReadConsistency consistency = ReadConsistency.Linearizable, CancellationToken cancellation = default) =>
        ReadAsync(key, consistency, null, cancellation);

    /// <inheritdoc />
    public Task<Versioned<TValue>?> GetAsync(TKey key, TimeSpan maxStaleness, CancellationToken cancellation = default) =>
        ReadAsync(key, ReadConsistency.Bounded, maxStaleness, cancellation);

    /// <inheritdoc />
    public async Task<Versioned<IReadOnlyDictionary<TKey, TValue>>> GetAllAsync(CancellationToken cancellation = default)
    {
        var copy = await _store.CopyAsync(_format.Prefix, cancellation).ConfigureAwait(false);
        return new(
            copy.Entries.ToDictionary(entry => _format.ReadKey(entry.Key), entry => _format.ReadValue(entry.Key, entry.Value)),
            copy.Index);
    }

    /// <inheritdoc />
    public async Task<long> SetAsync(TKey key, TValue value, CancellationToken cancellation = default) =>
        (await PutAsync(key, value, null, cancellation).ConfigureAwait(false)).Version;

    /// <inheritdoc />
    public Task<bool> TryAddAsync(TKey key, TValue value, CancellationToken cancellation = default) =>
        TryUpdateAsync(key, value, 0, cancellation);

    /// <inheritdoc />
    public async Task<bool> TryUpdateAsync(TKey key, TValue value, long version, CancellationToken cancellation = default) =>
        (await PutAsync(key, value, version, cancellation).ConfigureAwait(false)).Kind == KeyValueResultKind.Written;

    /// <inheritdoc />
    public async Task<TValue> AddOrUpdateAsync(
        TKey key, TValue added, Func<TValue, TValue> update, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(update);
        while (true)
        {
            var present = await GetAsync(key, cancellation: cancellation).ConfigureAwait(false);
            var value = present is null ? added : update(present.Value);
            if (await TryUpdateAsync(key, value, present?.Version ?? 0, cancellation).ConfigureAwait(false))
            {
                return value;
            }
        }
    }

    /// <inheritdoc />
    public async Task<bool> RemoveAsync(TKey key, CancellationToken cancellation = default)
    {
        var command = KeyValueCommandCodec.Encode(KeyValueCommand.Delete(_format.WriteKey(key)));
        return (await _store.ApplyAsync(command, cancellation).ConfigureAwait(false)).Existed;
    }

    /// <inheritdoc />
    public async Task<bool> TryCommitAsync(
        Action<DictionaryTransaction<TKey, TValue>> build, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(build);
        var transaction = new DictionaryTransaction<TKey, TValue>(_format);
        build(transaction);
        var result = await _store.ApplyAsync(transaction.Encode(), cancellation).ConfigureAwait(false);
        return result.Kind == KeyValueResultKind.Committed;
    }

    /// <inheritdoc />
    public IAsyncEnumerable<DictionaryChange<TKey, TValue>> WatchAsync(CancellationToken cancellation = default) =>
        TellAsync(_store.FollowAsync(_format.Prefix, new KeyValueCopy(), CancellationToken.None), cancellation);

    /// <inheritdoc />
    public IAsyncEnumerable<DictionaryChange<TKey, TValue>> WatchAfterAsync(
        long version, CancellationToken cancellation = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(version);
        return TellAsync(_store.WatchAsync(_format.Prefix, version, CancellationToken.None), cancellation);
    }

    private async IAsyncEnumerable<DictionaryChange<TKey, TValue>> TellAsync(
        IAsyncEnumerable<ImmutableArray<KeyChange>> steps, [EnumeratorCancellation] CancellationToken cancellation)
    {
        await foreach (var step in steps.WithCancellation(cancellation).ConfigureAwait(false))
        {
            for (var i = 0; i < step.Length; i++)
            {
                var (index, key, value) = step[i];
                yield return new(_format.ReadKey(key), value is { } bytes ? _format.ReadValue(key, bytes) : default, index)
                {
                    IsRemoved = value is null,
                    IsLast = i == step.Length - 1,
                };
            }
        }
    }

    private async Task<Versioned<TValue>?> ReadAsync(
        TKey key, ReadConsistency consistency, TimeSpan? maxStaleness, CancellationToken cancellation)
    {
        var stored = _format.WriteKey(key);
        var read = new Read(KeyValueQuery.Get(stored).Encode(), consistency) { MaxStaleness = maxStaleness };
        var (found, _) = await _store.ReadAsync<KeyValueAnswer.Value>(read, cancellation).ConfigureAwait(false);
        return found.Exists ? new(_format.ReadValue(stored, found.Bytes), found.Version) : null;
    }

    private Task<KeyValueResult> PutAsync(TKey key, TValue value, long? version, CancellationToken cancellation)
    {
        var put = KeyValueCommand.Put(_format.WriteKey(key), _format.WriteValue(value), KeyValueCondition.Of(version));
        return _store.ApplyAsync(KeyValueCommandCodec.Encode(put), cancellation);
    }
}
