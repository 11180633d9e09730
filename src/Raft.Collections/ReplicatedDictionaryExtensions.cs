using System.Numerics;
using Raft.Actors.Common.Logging;
using Raft.Collections.Client;
using Raft.Collections.StateMachine;

namespace Raft.Collections;

/// <summary>Operations for dictionaries with particular types of values.</summary>
public static class ReplicatedDictionaryExtensions
{
    /// <summary>
    /// Adds to a key's value atomically. It is one command, so concurrent callers never conflict. An absent key counts as 0.
    /// </summary>
    /// <typeparam name="TKey">The type of the keys.</typeparam>
    /// <typeparam name="TValue">The type of the values, such as <see cref="int"/> or <see cref="long"/>.</typeparam>
    /// <param name="dictionary">The dictionary. A fake gets a call of <c>AddOrUpdateAsync</c> instead.</param>
    /// <param name="key">The key to increment.</param>
    /// <param name="delta">The amount to add, which may be negative.</param>
    /// <param name="timeToLive">
    /// How long the key lives from now on, unless it already has a time: from 1 ms to 3,650 days. With <see langword="null"/>,
    /// the default, a new key is permanent.
    /// </param>
    /// <param name="cancellationToken">Stops waiting; the increment may still be applied.</param>
    /// <returns>The new value.</returns>
    /// <exception cref="ArgumentOutOfRangeException">The time to live is not positive, or is too long.</exception>
    /// <exception cref="OverflowException">The sum does not fit the type, or 64 bits. The value has not changed.</exception>
    /// <exception cref="RaftRequestException">
    /// The group did not respond, so do not repeat the call if its outcome is unknown. Or the value is no integer
    /// (<see cref="InvalidRequest"/>), or the group cannot have the level for increments (<see cref="CommandNotSupported"/>).
    /// </exception>
    public static async Task<TValue> IncrementAsync<TKey, TValue>(
        this IReplicatedDictionary<TKey, TValue> dictionary, TKey key, TValue delta, TimeSpan? timeToLive = null,
        CancellationToken cancellationToken = default)
        where TKey : notnull
        where TValue : struct, IBinaryInteger<TValue>, ISignedNumber<TValue>, IMinMaxValue<TValue>
    {
        ArgumentNullException.ThrowIfNull(dictionary);
        if (dictionary is not ReplicatedDictionary<TKey, TValue> replicated)
        {
            return await (timeToLive is { } time
                ? dictionary.AddOrUpdateAsync(key, delta, value => checked(value + delta), time, cancellationToken)
                : dictionary.AddOrUpdateAsync(key, delta, value => checked(value + delta), cancellationToken))
                .ConfigureAwait(false);
        }

        var increment = replicated.CreateIncrement(key, long.CreateChecked(delta), timeToLive) with
        {
            Min = long.CreateSaturating(TValue.MinValue),
            Max = long.CreateSaturating(TValue.MaxValue),
        };
        await replicated.RequireGroupAsync(cancellationToken).ConfigureAwait(false);
        var result = await new KeyValueClient(replicated.Client).IncrementAsync(increment, timeout: null, cancellationToken)
            .ConfigureAwait(false);
        return result.Kind == KeyValueResultKind.Incremented
            ? TValue.CreateChecked(result.Number)
            : throw new OverflowException(
                    $"The key was not incremented, because the sum does not fit '{typeof(TValue)}'; set it to a smaller number.")
                .WithKey(key);
    }
}
