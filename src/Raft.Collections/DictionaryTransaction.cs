using Raft.Actors.Common.Logging;
using Raft.Collections.Client;
using Raft.Collections.StateMachine;

namespace Raft.Collections;

/// <summary>
/// A set of changes to at most 1,000 keys that is applied atomically, and only if all of its conditions hold.
/// </summary>
/// <typeparam name="TKey">The type of the dictionary's keys.</typeparam>
/// <typeparam name="TValue">The type of the dictionary's values.</typeparam>
/// <remarks>
/// Each key may appear only once. A condition is the version that a key must have; version 0 requires that the key does not
/// exist. Instances are not thread-safe.
/// </remarks>
public sealed class DictionaryTransaction<TKey, TValue>
    where TKey : notnull
    where TValue : notnull
{
    private readonly DictionaryFormat<TKey, TValue> _format;
    private readonly OrderedDictionary<TKey, KeyValueCommand> _commands = [];
    private readonly List<(TKey Key, long? Version)> _changed = [];
    private readonly List<TKey> _setKeys = [];
    private readonly List<TKey> _removedKeys = [];

    internal DictionaryTransaction(DictionaryFormat<TKey, TValue> format) => _format = format;

    /// <summary>The keys whose values the transaction may rewrite or move, with their expected versions.</summary>
    internal IEnumerable<(TKey Key, long? Version)> Rewrites => _setKeys.Count > 0 ? _changed : [];

    internal IReadOnlyList<TKey> SetKeys => _setKeys;

    internal IReadOnlyList<TKey> RemovedKeys => _removedKeys;

    /// <summary>Adds a write to the transaction.</summary>
    /// <param name="key">The key to set.</param>
    /// <param name="value">The new value.</param>
    /// <param name="ifVersion">
    /// The version that the key must have, 0 if it must not exist, or <see langword="null"/> (the default) for no condition.
    /// </param>
    /// <param name="timeToLive">
    /// How long the key lives from this write on, from 1 ms to 3,650 days; <see langword="null"/> (the default) for a
    /// permanent key. With <paramref name="ifVersion"/> and without a time, the transaction is refused if the key expires.
    /// </param>
    /// <returns>This transaction, for chaining.</returns>
    /// <exception cref="ArgumentException">
    /// The transaction already contains the key, or already has 1,000 keys; or the time to live is out of range.
    /// </exception>
    public DictionaryTransaction<TKey, TValue> Set(TKey key, TValue value, long? ifVersion = null, TimeSpan? timeToLive = null)
    {
        var milliseconds = timeToLive is { } time ? KeyValueCommand.ToMilliseconds(time) : 0;
        return AddPut(key, CreatePut(key, value, ifVersion) with { TimeToLive = milliseconds }, ifVersion);
    }

    /// <summary>Adds a conditional write of a key that may expire to the transaction.</summary>
    /// <param name="key">The key to set.</param>
    /// <param name="value">The new value.</param>
    /// <param name="ifVersion">The version that the key must have, or 0 to add a permanent key that must not exist.</param>
    /// <param name="keepTimeToLive">
    /// <see langword="true"/> to leave the key's expiry as it is; <see langword="false"/> to make the key permanent.
    /// </param>
    /// <returns>This transaction, for chaining.</returns>
    /// <exception cref="ArgumentException">The transaction already contains the key, or already has 1,000 keys.</exception>
    public DictionaryTransaction<TKey, TValue> Set(TKey key, TValue value, long ifVersion, bool keepTimeToLive) =>
        AddPut(key, CreatePut(key, value, ifVersion).WithExpiryChoice(keepTimeToLive), ifVersion);

    /// <summary>Adds a removal to the transaction.</summary>
    /// <param name="key">The key to remove.</param>
    /// <param name="ifVersion">
    /// The version that the key must have, 0 if it must not exist, or <see langword="null"/> (the default) for no condition.
    /// </param>
    /// <returns>This transaction, for chaining.</returns>
    /// <exception cref="ArgumentException">The transaction already contains the key, or already has 1,000 keys.</exception>
    public DictionaryTransaction<TKey, TValue> Remove(TKey key, long? ifVersion = null)
    {
        Add(key, KeyValueCommand.Delete(_format.WriteKey(key), KeyValueCondition.Of(ifVersion)));
        _changed.Add((key, ifVersion));
        _removedKeys.Add(key);
        return this;
    }

    /// <summary>Adds a condition on a key that the transaction does not change.</summary>
    /// <param name="key">The key to check.</param>
    /// <param name="version">The version that the key must have, or 0 if it must not exist.</param>
    /// <returns>This transaction, for chaining.</returns>
    /// <exception cref="ArgumentException">The transaction already contains the key, or already has 1,000 keys.</exception>
    public DictionaryTransaction<TKey, TValue> Require(TKey key, long version) =>
        Add(key, KeyValueCommand.Check(_format.WriteKey(key), KeyValueCondition.Of(version)));

    internal Apply Encode() => PermanentPuts.CreateTransaction(_commands.Values);

    private KeyValueCommand CreatePut(TKey key, TValue value, long? ifVersion) =>
        KeyValueCommand.Put(_format.WriteKey(key), _format.WriteValue(value), KeyValueCondition.Of(ifVersion));

    private DictionaryTransaction<TKey, TValue> AddPut(TKey key, KeyValueCommand put, long? ifVersion)
    {
        Add(key, put);
        _changed.Add((key, ifVersion));
        _setKeys.Add(key);
        return this;
    }

    private DictionaryTransaction<TKey, TValue> Add(TKey key, KeyValueCommand command)
    {
        if (_commands.Count == KeyValueLimits.MaxTransactionKeys)
        {
            throw new ArgumentException(
                $"The transaction has reached the limit of {_commands.Count} keys; split it.", nameof(key));
        }

        return _commands.TryAdd(key, command)
            ? this
            : throw new ArgumentException(
                "The transaction already contains that key; each key may appear only once.", nameof(key)).WithKey(key);
    }
}
