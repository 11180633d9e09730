using Raft.Collections.Client;
using Raft.Collections.KeyValue;

namespace Raft.Collections;

/// <summary>
/// Changes of at most 1,000 keys that are made together, and only if all conditions hold. Name each key once. A condition is the
/// version that a key must have; 0 means that the key must not exist.
/// </summary>
public sealed class DictionaryTransaction<TKey, TValue>
    where TKey : notnull
    where TValue : notnull
{
    private readonly DictionaryFormat<TKey, TValue> _format;
    private readonly OrderedDictionary<TKey, KeyValueCommand> _commands = [];

    internal DictionaryTransaction(DictionaryFormat<TKey, TValue> format) => _format = format;

    /// <summary>Sets a key's value; with <paramref name="ifVersion"/>, under that condition.</summary>
    /// <exception cref="ArgumentException">The transaction has the key already, or is full.</exception>
    public DictionaryTransaction<TKey, TValue> Set(TKey key, TValue value, long? ifVersion = null) =>
        Add(key, KeyValueCommand.Put(_format.WriteKey(key), _format.WriteValue(value), KeyValueCondition.Of(ifVersion)));

    /// <summary>Removes a key; with <paramref name="ifVersion"/>, under that condition.</summary>
    /// <exception cref="ArgumentException">The transaction has the key already, or is full.</exception>
    public DictionaryTransaction<TKey, TValue> Remove(TKey key, long? ifVersion = null) =>
        Add(key, KeyValueCommand.Delete(_format.WriteKey(key), KeyValueCondition.Of(ifVersion)));

    /// <summary>Adds a condition on a key that the transaction does not change.</summary>
    /// <exception cref="ArgumentException">The transaction has the key already, or is full.</exception>
    public DictionaryTransaction<TKey, TValue> Require(TKey key, long version) =>
        Add(key, KeyValueCommand.Check(_format.WriteKey(key), KeyValueCondition.Of(version)));

    internal byte[] Encode() => KeyValueTransaction.Encode(_commands.Values);

    private DictionaryTransaction<TKey, TValue> Add(TKey key, KeyValueCommand command)
    {
        if (_commands.Count == KeyValueLimits.MaxTransactionKeys)
        {
            throw new ArgumentException($"The transaction has {_commands.Count} keys, and takes no more; split it.", nameof(key));
        }

        return _commands.TryAdd(key, command)
            ? this
            : throw new ArgumentException($"The transaction has the key '{key}' already; name each key once.", nameof(key));
    }
}
