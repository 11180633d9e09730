using System.Diagnostics.CodeAnalysis;
using Raft.Actors.Client;

namespace Raft.Collections;

/// <summary>
/// A dictionary that all processes of a Raft group share. A write that returns is on the disks of a majority, and was applied
/// once. Any number of threads may use it.
/// </summary>
/// <remarks>
/// A call that the group does not answer in the client's time (10 seconds by default) throws a
/// <see cref="RaftRequestException"/>. Its <see cref="RaftRequestException.Outcome"/> says whether the write may have been made.
/// A write that you cancel may have been made too.
/// </remarks>
/// <typeparam name="TKey"><see cref="string"/>, <see cref="int"/>, <see cref="long"/> or <see cref="Guid"/>.</typeparam>
/// <typeparam name="TValue">A text, <c>byte[]</c>, or a type of which JSON loses nothing. Each read gives a copy.</typeparam>
[SuppressMessage("Naming", "CA1711", Justification = "It is a dictionary, though none whose calls could block.")]
public interface IReplicatedDictionary<TKey, TValue>
    where TKey : notnull
    where TValue : notnull
{
    /// <summary>A key's value and version; null if the key does not exist.</summary>
    /// <param name="key">The key.</param>
    /// <param name="consistency">How fresh the answer must be. By default it shows every write that has returned.</param>
    /// <param name="cancellation">Gives up.</param>
    Task<Versioned<TValue>?> GetAsync(
        TKey key, ReadConsistency consistency = ReadConsistency.Linearizable, CancellationToken cancellation = default);

    /// <summary>The same from a server that has every write older than <paramref name="maxStaleness"/>.</summary>
    Task<Versioned<TValue>?> GetAsync(TKey key, TimeSpan maxStaleness, CancellationToken cancellation = default);

    /// <summary>
    /// All keys as they were at one moment during the call. The version is that moment, for <see cref="WatchAfterAsync"/>.
    /// </summary>
    Task<Versioned<IReadOnlyDictionary<TKey, TValue>>> GetAllAsync(CancellationToken cancellation = default);

    /// <summary>Sets a key's value, and returns its new version.</summary>
    Task<long> SetAsync(TKey key, TValue value, CancellationToken cancellation = default);

    /// <summary>Adds a key; false, and no change, if it exists.</summary>
    Task<bool> TryAddAsync(TKey key, TValue value, CancellationToken cancellation = default);

    /// <summary>Sets a key's value if the key still has this version; otherwise false, and no change.</summary>
    Task<bool> TryUpdateAsync(TKey key, TValue value, long version, CancellationToken cancellation = default);

    /// <summary>Adds a key, or changes its value without losing another process's change. Returns the new value.</summary>
    /// <param name="key">The key.</param>
    /// <param name="added">The value if the key does not exist.</param>
    /// <param name="update">Makes the new value from the present one. It runs again whenever another write came first.</param>
    /// <param name="cancellation">Gives up.</param>
    Task<TValue> AddOrUpdateAsync(TKey key, TValue added, Func<TValue, TValue> update, CancellationToken cancellation = default);

    /// <summary>Removes a key; false if it did not exist.</summary>
    Task<bool> RemoveAsync(TKey key, CancellationToken cancellation = default);

    /// <summary>Makes all changes of a transaction at once; false, and no change, if one of its conditions fails.</summary>
    /// <param name="build">Names the changes and conditions. It is called once, before anything is sent.</param>
    /// <param name="cancellation">Gives up.</param>
    Task<bool> TryCommitAsync(Action<DictionaryTransaction<TKey, TValue>> build, CancellationToken cancellation = default);

    /// <summary>
    /// Tells every key that exists, and then each change, once and in order. It continues when servers fail or are replaced. If
    /// no server remembers the next changes, it reports how the dictionary differs from what it has reported, and continues from
    /// there. For that it holds a copy of the dictionary, which it reads whole before it reports the first key.
    /// </summary>
    /// <exception cref="RaftRequestException">
    /// The client has stopped; or, for <see cref="Raft.Actors.Client.RaftClientSettings.WatchTimeout"/>, no server with a leader
    /// has responded or the dictionary has changed faster than it could be read.
    /// </exception>
    IAsyncEnumerable<DictionaryChange<TKey, TValue>> WatchAsync(CancellationToken cancellation = default);

    /// <summary>Tells each change after a version, once and in order, and skips none. It goes on when servers fail.</summary>
    /// <param name="version">Of a write, of <see cref="GetAllAsync"/>, or of a change that was the last of its version.</param>
    /// <param name="cancellation">Ends it.</param>
    /// <exception cref="RaftRequestException">
    /// No server remembers the next changes (<see cref="ChangesForgotten"/>); no server with a leader has responded for
    /// <see cref="Raft.Actors.Client.RaftClientSettings.WatchTimeout"/> (<see cref="DeadlinePassed"/>); or the client has
    /// stopped.
    /// </exception>
    IAsyncEnumerable<DictionaryChange<TKey, TValue>> WatchAfterAsync(long version, CancellationToken cancellation = default);
}

/// <summary>A value, and the place in the group's log to which it belongs.</summary>
/// <param name="Value">The value.</param>
/// <param name="Version">Above 0. A key gets a higher one with each write, also after it was removed.</param>
public sealed record Versioned<TValue>(TValue Value, long Version);

/// <summary>A key was set or removed.</summary>
/// <param name="Key">The key.</param>
/// <param name="Value">Its new value; the type's default if it was removed.</param>
/// <param name="Version">The version of the change. The changes of a transaction share one.</param>
public sealed record DictionaryChange<TKey, TValue>(TKey Key, TValue? Value, long Version)
{
    /// <summary>Whether the key was removed.</summary>
    [MemberNotNullWhen(false, nameof(Value))]
    public bool IsRemoved { get; init; }

    /// <summary>
    /// Whether the changes up to this one give a state that the dictionary really had. False while more keys of a transaction,
    /// or of the dictionary's content, follow.
    /// </summary>
    public bool IsLast { get; init; } = true;
}
