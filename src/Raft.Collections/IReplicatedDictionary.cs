using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Text;
using System.Text.Json.Serialization;

namespace Raft.Collections;

/// <summary>
/// A dictionary that is replicated by a Raft group and shared by all of its processes. A completed write is durable on a
/// majority of the servers, and was applied exactly once.
/// </summary>
/// <typeparam name="TKey">
/// The type of the keys: <see cref="string"/> (case-sensitive), <see cref="int"/>, <see cref="long"/> or <see cref="Guid"/>.
/// </typeparam>
/// <typeparam name="TValue">
/// The type of the values: <c>string</c>, <c>byte[]</c>, or a type that round-trips through JSON. Every read returns a copy.
/// </typeparam>
/// <remarks>
/// All members are thread-safe.
/// <para>If the group does not respond within the client's timeout (10 seconds by default), a call throws a
/// <see cref="RaftRequestException"/>, whose <see cref="RaftRequestException.Outcome"/> indicates whether the write may have
/// been applied. A cancelled write may also have been applied.</para>
/// <para>A write or transaction that would increase the usage beyond the quota (see <see cref="SetQuotaAsync"/>) changes
/// nothing, and throws a <see cref="RaftRequestException"/> with the failure <see cref="QuotaExceeded"/>.</para>
/// <para>A write with a time to live makes the key expire, and an unconditional write without one makes it permanent. A
/// conditional write to a key that expires must say what becomes of its time. <c>AddOrUpdateAsync</c> and <c>IncrementAsync</c>
/// keep it. A time that a write has set also runs during an outage of the group, and one that a renewal has set does not
/// (docs/guide/collections.md, Keys that expire).</para>
/// <para>An expired key is absent for every read, condition and renewal, and does not count toward the quota. Once a linearizable
/// read has found it gone, no later one finds it again, except after a restore or a forced recovery.</para>
/// <para>A release may add a property to <typeparamref name="TValue"/>. The previous release still reads a value that has data in
/// that property, but fails to write it back, because it would lose that data. Reading a value that seems to have a renamed
/// property throws an <see cref="InvalidDataException"/> (docs/guide/collections.md, Change a dictionary).</para>
/// </remarks>
/// <example>
/// <code>
/// await stock.SetAsync("apples", 10);
/// var remaining = await stock.IncrementAsync("apples", -1);
/// var entry = await stock.GetAsync("apples");
/// </code>
/// </example>
[SuppressMessage(
    "Naming", "CA1711", Justification = "It is a dictionary, but it cannot implement the blocking IDictionary interface.")]
public interface IReplicatedDictionary<TKey, TValue>
    where TKey : notnull
    where TValue : notnull
{
    /// <summary>Reads a key's value and version.</summary>
    /// <param name="key">The key to read.</param>
    /// <param name="consistency">
    /// The read consistency. The default, linearizable, observes every completed write (section 6.4 of Ongaro's
    /// dissertation).
    /// </param>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <returns>The value and its version, or <see langword="null"/> if the key does not exist.</returns>
    Task<Versioned<TValue>?> GetAsync(
        TKey key, ReadConsistency consistency = ReadConsistency.Linearizable, CancellationToken cancellationToken = default);

    /// <summary>Reads a key's value and version with bounded staleness.</summary>
    /// <param name="key">The key to read.</param>
    /// <param name="maxStaleness">
    /// The maximum staleness: the result reflects every write that completed longer ago than this.
    /// </param>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <returns>The value and its version, or <see langword="null"/> if the key does not exist.</returns>
    Task<Versioned<TValue>?> GetAsync(TKey key, TimeSpan maxStaleness, CancellationToken cancellationToken = default);

    /// <summary>Reads a consistent snapshot of all entries, as of one point in time during the call.</summary>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <returns>The entries, and the snapshot's version, which can be passed to <see cref="WatchAfterAsync"/>.</returns>
    Task<Versioned<IReadOnlyDictionary<TKey, TValue>>> GetAllAsync(CancellationToken cancellationToken = default);

    /// <summary>Adds a permanent key, or overwrites a key and makes it permanent.</summary>
    /// <param name="key">The key to set.</param>
    /// <param name="value">The new value.</param>
    /// <param name="cancellationToken">Stops waiting; the write may still be applied.</param>
    /// <returns>The key's new version.</returns>
    Task<long> SetAsync(TKey key, TValue value, CancellationToken cancellationToken = default);

    /// <summary>Adds or overwrites a key that expires.</summary>
    /// <param name="key">The key to set.</param>
    /// <param name="value">The new value.</param>
    /// <param name="timeToLive">How long the key lives from this write on: from 1 ms to 3,650 days.</param>
    /// <param name="cancellationToken">Stops waiting; the write may still be applied.</param>
    /// <returns>The key's new version.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The time to live is not positive, or is too long.</exception>
    Task<long> SetAsync(TKey key, TValue value, TimeSpan timeToLive, CancellationToken cancellationToken = default);

    /// <summary>Adds a permanent key if it does not exist.</summary>
    /// <param name="key">The key to add.</param>
    /// <param name="value">The value.</param>
    /// <param name="cancellationToken">Stops waiting; the write may still be applied.</param>
    /// <returns>
    /// <see langword="true"/> if the key was added; <see langword="false"/> if it already exists, in which case nothing was
    /// changed.
    /// </returns>
    Task<bool> TryAddAsync(TKey key, TValue value, CancellationToken cancellationToken = default);

    /// <summary>Adds a key that expires, if it does not exist.</summary>
    /// <param name="key">The key to add.</param>
    /// <param name="value">The value.</param>
    /// <param name="timeToLive">How long the key lives from this write on: from 1 ms to 3,650 days.</param>
    /// <param name="cancellationToken">Stops waiting; the write may still be applied.</param>
    /// <returns>Whether the key was added. An existing key keeps its value and its time.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The time to live is not positive, or is too long.</exception>
    Task<bool> TryAddAsync(TKey key, TValue value, TimeSpan timeToLive, CancellationToken cancellationToken = default);

    /// <summary>Sets a permanent key's value, if it still has the expected version (compare-and-set).</summary>
    /// <param name="key">The key to update.</param>
    /// <param name="value">The new value.</param>
    /// <param name="version">The expected version, or 0 if the key must not exist.</param>
    /// <param name="cancellationToken">Stops waiting; the write may still be applied.</param>
    /// <returns>
    /// <see langword="true"/> if the value was set; <see langword="false"/> if the version differs, in which case nothing was
    /// changed.
    /// </returns>
    /// <exception cref="RaftRequestException">
    /// The key expires (<see cref="InvalidRequest"/>), and was not changed. Use an overload that says what becomes of its time.
    /// </exception>
    Task<bool> TryUpdateAsync(TKey key, TValue value, long version, CancellationToken cancellationToken = default);

    /// <summary>Sets the value of a key that may expire, if it still has the expected version (compare-and-set).</summary>
    /// <param name="key">The key to update.</param>
    /// <param name="value">The new value.</param>
    /// <param name="version">The expected version, or 0 to add a permanent key if it does not exist.</param>
    /// <param name="keepTimeToLive">
    /// <see langword="true"/> to leave the key's expiry as it is; <see langword="false"/> to make the key permanent.
    /// </param>
    /// <param name="cancellationToken">Stops waiting; the write may still be applied.</param>
    /// <returns>Whether the value was set. If the version differs, nothing was changed.</returns>
    async Task<bool> TryUpdateAsync(
        TKey key, TValue value, long version, bool keepTimeToLive, CancellationToken cancellationToken = default)
    {
        // Only a fake runs this.
        var current = keepTimeToLive ? await GetAsync(key, cancellationToken: cancellationToken).ConfigureAwait(false) : null;
        return await (current?.TimeToLive is { } left
            ? TryUpdateAsync(key, value, version, left, cancellationToken)
            : TryUpdateAsync(key, value, version, cancellationToken)).ConfigureAwait(false);
    }

    /// <summary>Sets a key's value and its time to live, if it still has the expected version (compare-and-set).</summary>
    /// <param name="key">The key to update.</param>
    /// <param name="value">The new value.</param>
    /// <param name="version">The expected version, or 0 if the key must not exist.</param>
    /// <param name="timeToLive">How long the key lives from this write on: from 1 ms to 3,650 days.</param>
    /// <param name="cancellationToken">Stops waiting; the write may still be applied.</param>
    /// <returns>Whether the value was set. If the version differs, nothing was changed.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The time to live is not positive, or is too long.</exception>
    Task<bool> TryUpdateAsync(
        TKey key, TValue value, long version, TimeSpan timeToLive, CancellationToken cancellationToken = default);

    /// <summary>
    /// Gives an existing key a new time to live. Its value and its version stay the same, and watches report no change. It
    /// does not wait behind this process's other writes, so await a write before you renew its key. Unlike a write's time, this
    /// one stands still during an outage of the group, in which nobody can renew the key.
    /// </summary>
    /// <param name="key">The key to renew. If it is permanent, it begins to expire.</param>
    /// <param name="timeToLive">How long the key lives from now on, even if it had longer: from 1 ms to 3,650 days.</param>
    /// <param name="ifVersion">
    /// The version that the key must have, or <see langword="null"/> (the default) for any. Pass it if another process may have
    /// added the key again after it expired.
    /// </param>
    /// <param name="cancellationToken">Stops waiting; the renewal may still be applied.</param>
    /// <returns>Whether the key was renewed; <see langword="false"/> if it does not exist or has another version.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The time to live is not positive, or is too long.</exception>
    Task<bool> TryRenewAsync(
        TKey key, TimeSpan timeToLive, long? ifVersion = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Adds a permanent key, or updates a key's value with optimistic concurrency, so that no concurrent change is lost. An
    /// existing key keeps its time to live.
    /// </summary>
    /// <param name="key">The key to add or update.</param>
    /// <param name="added">The value to store if the key does not exist.</param>
    /// <param name="update">
    /// Computes the new value from the current one. It is called again after each conflicting write.
    /// </param>
    /// <param name="cancellationToken">Stops waiting; the write may still be applied.</param>
    /// <returns>The value that was stored.</returns>
    /// <exception cref="RaftRequestException">
    /// A request failed, or waiting and conflicts took longer than the client's timeout (<see cref="DeadlineExceeded"/> with
    /// <see cref="RaftOutcome.NotDone"/>). Each read and write has a full timeout of its own.
    /// </exception>
    /// <remarks>
    /// One client's calls on a key take turns, and each makes its own write. After a conflict with another writer, a call backs
    /// off for a random time of up to 50 ms. If <paramref name="update"/> runs for more than a second, the next call starts.
    /// </remarks>
    Task<TValue> AddOrUpdateAsync(
        TKey key, TValue added, Func<TValue, TValue> update, CancellationToken cancellationToken = default);

    /// <summary>
    /// Adds a key that expires, or updates a key's value as
    /// <see cref="AddOrUpdateAsync(TKey, TValue, Func{TValue, TValue}, CancellationToken)"/> does. An existing key keeps its own
    /// time, so a counter covers a fixed period from its first update.
    /// </summary>
    /// <param name="key">The key to add or update.</param>
    /// <param name="added">The value to store if the key does not exist.</param>
    /// <param name="update">Computes the new value from the current one, again after each conflicting write.</param>
    /// <param name="timeToLive">How long the key lives if this call adds it: from 1 ms to 3,650 days.</param>
    /// <param name="cancellationToken">Stops waiting; the write may still be applied.</param>
    /// <returns>The value that was stored.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The time to live is not positive, or is too long.</exception>
    Task<TValue> AddOrUpdateAsync(
        TKey key, TValue added, Func<TValue, TValue> update, TimeSpan timeToLive, CancellationToken cancellationToken = default);

    /// <summary>Removes a key.</summary>
    /// <param name="key">The key to remove.</param>
    /// <param name="cancellationToken">Stops waiting; the removal may still be applied.</param>
    /// <returns><see langword="true"/> if the key was removed; <see langword="false"/> if it did not exist.</returns>
    Task<bool> RemoveAsync(TKey key, CancellationToken cancellationToken = default);

    /// <summary>Applies a transaction atomically if all of its conditions hold.</summary>
    /// <param name="build">Adds the changes and conditions. It is called once, before anything is sent.</param>
    /// <param name="cancellationToken">Stops waiting; the transaction may still be applied.</param>
    /// <returns>
    /// <see langword="true"/> if the transaction was applied; <see langword="false"/> if a condition failed, in which case
    /// nothing was changed.
    /// </returns>
    Task<bool> TryCommitAsync(Action<DictionaryTransaction<TKey, TValue>> build, CancellationToken cancellationToken = default);

    /// <summary>Streams all existing entries, followed by every later change, once and in order.</summary>
    /// <param name="cancellationToken">Ends the watch.</param>
    /// <returns>An endless sequence of changes.</returns>
    /// <exception cref="RaftRequestException">
    /// The client has stopped; or, for the duration of <see cref="Raft.RaftClientSettings.WatchTimeout"/>, no
    /// server with a leader responded or the dictionary changed faster than it could be read.
    /// </exception>
    /// <remarks>
    /// The watch survives the failure or replacement of servers. If the next changes are no longer retained by any server, it
    /// reports the difference between the current contents and those reported so far, and continues from there. To do so it
    /// keeps a copy of the dictionary in memory, which it reads completely before it reports the first key.
    /// </remarks>
    IAsyncEnumerable<DictionaryChange<TKey, TValue>> WatchAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Streams every change after a version, once, in order and without gaps. The watch survives server failures.
    /// </summary>
    /// <param name="version">
    /// The version after which to start: that of a write, of <see cref="GetAllAsync"/>, or of a change that was the last with
    /// its version.
    /// </param>
    /// <param name="cancellationToken">Ends the watch.</param>
    /// <returns>An endless sequence of changes.</returns>
    /// <exception cref="RaftRequestException">
    /// The next changes are no longer retained by any server (<see cref="ChangesCompacted"/>); no server with a leader
    /// responded within <see cref="Raft.RaftClientSettings.WatchTimeout"/> (<see cref="DeadlineExceeded"/>); or
    /// the client has stopped.
    /// </exception>
    IAsyncEnumerable<DictionaryChange<TKey, TValue>> WatchAfterAsync(long version, CancellationToken cancellationToken = default);

    /// <summary>
    /// Reads the usage and the quota that this dictionary shares with the others in its group. The read is linearizable.
    /// </summary>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <returns>The totals of all dictionaries that share the quota.</returns>
    Task<QuotaUsage> GetUsageAsync(CancellationToken cancellationToken = default);

    /// <summary>
    /// Sets the quota that this dictionary shares with the others in its group. The quota is replicated and survives
    /// restarts. It is 64 MiB until it is set.
    /// </summary>
    /// <param name="quotaBytes">
    /// The quota, in bytes; see docs/guide/collections.md for the memory that each server then needs. A quota below the usage
    /// removes nothing, but refuses all growth.
    /// </param>
    /// <param name="cancellationToken">Stops waiting; the quota may still be set.</param>
    /// <returns>A task that completes when the quota is in effect.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The quota is not positive.</exception>
    /// <exception cref="RaftRequestException">The group did not respond in time.</exception>
    Task SetQuotaAsync(long quotaBytes, CancellationToken cancellationToken = default);
}

/// <summary>The usage of a quota, summed over all dictionaries that share it.</summary>
/// <param name="Keys">The number of keys.</param>
/// <param name="UsedBytes">The size of all stored keys and values, plus 160 bytes for each key, or 216 if it expires.</param>
/// <param name="QuotaBytes">The limit for <paramref name="UsedBytes"/>, beyond which growth is refused.</param>
public sealed record QuotaUsage(long Keys, long UsedBytes, long QuotaBytes);

/// <summary>A value together with its version, which is a position in the group's log.</summary>
/// <typeparam name="TValue">The type of the value.</typeparam>
/// <param name="Value">The value.</param>
/// <param name="Version">
/// The version, greater than 0. A key's version increases with every write, even if the key was removed in between.
/// </param>
public sealed record Versioned<TValue>(TValue Value, long Version)
{
    /// <summary>
    /// The time that the key had left when the server read it; <see langword="null"/> for a permanent key, and for the result of
    /// <c>GetAllAsync</c>.
    /// </summary>
    public TimeSpan? TimeToLive { get; init; }
}

/// <summary>A change to a dictionary: a key was set or removed.</summary>
/// <typeparam name="TKey">The type of the key.</typeparam>
/// <typeparam name="TValue">The type of the value.</typeparam>
/// <param name="Key">The key that changed.</param>
/// <param name="Value">The new value; ignored if the key was removed.</param>
/// <param name="Version">The version of the change. All changes of a transaction have the same version.</param>
[JsonConverter(typeof(DictionaryChangeConverter))]
public sealed record DictionaryChange<TKey, TValue>(TKey Key, TValue? Value, long Version)
{
    [Newtonsoft.Json.JsonProperty(nameof(Value))]
    private readonly TValue? _value = Value;

    /// <summary>The new value; <see langword="null"/> if the key was removed.</summary>
    /// <exception cref="InvalidOperationException">
    /// The key was removed, and the type has no null, so that its default would pass for a value.
    /// </exception>
    [Newtonsoft.Json.JsonIgnore]
    public TValue? Value
    {
        get => IsRemoved && default(TValue) is not null
            ? throw new InvalidOperationException("The key was removed, so its change has no value; test IsRemoved first.")
            : _value;
        init => _value = value;
    }

    /// <summary>Whether the key was removed.</summary>
    [MemberNotNullWhen(false, nameof(Value))]
    public bool IsRemoved { get; init; }

    /// <summary>
    /// Whether the key was removed because its time to live had passed. A watch that has fallen behind, and reports only the
    /// differences, does not know why a key is gone, and leaves this <see langword="false"/>. If very many keys expire together,
    /// the report can be seconds late, and so concern a key that <c>GetAllAsync</c> has already left out.
    /// </summary>
    public bool IsExpired { get; init; }

    /// <summary>
    /// Whether the changes up to and including this one form a state that the dictionary actually had. It is
    /// <see langword="false"/> while more keys of the same transaction, or of the dictionary's initial contents, follow.
    /// </summary>
    public bool IsLast { get; init; } = true;

    private bool PrintMembers(StringBuilder builder)
    {
        builder.Append(
            CultureInfo.InvariantCulture,
            $"Key = {Key}, Value = {(IsRemoved ? null : $"{_value}")}, Version = {Version}, IsRemoved = {IsRemoved}, "
                + $"IsExpired = {IsExpired}, IsLast = {IsLast}");
        return true;
    }
}
