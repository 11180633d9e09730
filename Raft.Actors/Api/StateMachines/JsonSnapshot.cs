using System.Text.Json;
using Raft.Actors.Api.Json;

namespace Raft;

/// <summary>Creates and restores JSON snapshots of a <b>small</b> state that consists of one object.</summary>
/// <remarks>
/// The same compatibility rules apply as for commands: a later release may add and remove properties
/// (docs/guide/serialization.md, Evolving commands and state).
/// </remarks>
/// <example>
/// In a state machine:
/// <code>
/// public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(_state);
/// public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore&lt;State&gt;(state => _state = state);
/// </code>
/// </example>
internal static class JsonSnapshot
{
    /// <summary>The number of calls to <see cref="Of"/> on this thread, which shows whether another snapshot wraps one.</summary>
    [field: ThreadStatic]
    internal static int CapturesOnThisThread { get; private set; }

    /// <summary>Captures the state, so that later commands may modify it.</summary>
    /// <remarks>
    /// The state is copied, and serialized in the background. A state that holds something that cannot be copied, such as a lazy
    /// sequence or a class derived from a .NET collection, is serialized at once, while commands wait. The JSON is read back and
    /// compared with the state before its first block is returned.
    /// </remarks>
    /// <typeparam name="TState">The type of the state.</typeparam>
    /// <param name="state">The state, which must be read back from JSON as it was written.</param>
    /// <returns>
    /// An <see cref="ICanonicalSnapshot"/>, which enables consistency checks. They ignore the order in dictionaries and sets,
    /// but not in lists and arrays, so sort a set before copying it into a list.
    /// </returns>
    /// <exception cref="NotSupportedException">
    /// The state would not be read back as it was written; the message names the member. Either this method or
    /// <see cref="IStateMachineSnapshot.Blocks"/> throws it, so the snapshot never replaces the log or becomes a backup.
    /// </exception>
    public static IStateMachineSnapshot Of<TState>(TState state)
        where TState : notnull
    {
        CapturesOnThisThread++;
        try
        {
            _ = JsonShape.Of<TState>();
        }
        catch (Exception cause) when (cause is NotSupportedException or InvalidOperationException)
        {
            throw Refuse(new RoundTripException(cause.Message, cause));
        }

        if (ValueCopier.TryCopy(state) is { } copy)
        {
            // A hash needs no verification, and replicas that cannot take a snapshot should still be compared.
            return new View<TState>(new(() => Serialize(copy, isVerified: true)), () => Serialize(copy, isVerified: false));
        }

        var json = Serialize(state, isVerified: true);
        return new View<TState>(new(json), () => json);

        static byte[] Serialize(object value, bool isVerified)
        {
            try
            {
                var contract = JsonContract.States;
                return isVerified ? contract.WriteVerified(value, typeof(TState)).Json : contract.Write(value, typeof(TState));
            }
            catch (RoundTripException cause)
            {
                throw Refuse(cause);
            }
        }

        static NotSupportedException Refuse(RoundTripException cause) => new(cause.StateMessage, cause);
    }

    /// <summary>
    /// Creates a restore that deserializes the state from JSON. It fails if an unknown property holds data, unless that is a
    /// <see cref="RemovedPropertyAttribute">removed property</see>.
    /// </summary>
    /// <typeparam name="TState">The type of the state.</typeparam>
    /// <param name="install">A callback that installs the deserialized state in the state machine.</param>
    /// <returns>The object to return from <see cref="IStateMachine.BeginRestore"/>.</returns>
    /// <exception cref="NotSupportedException">No value of the type can be read from JSON; the message says why.</exception>
    public static IStateMachineRestore Restore<TState>(Action<TState> install)
        where TState : notnull
    {
        var shape = JsonShape.Of<TState>();
        return StreamRestore.Of(Read, install);

        TState Read(Stream stream)
        {
            ReadOnlySpan<byte> json = ((MemoryStream)stream).GetBuffer().AsSpan(0, (int)stream.Length);
            var state = (TState)JsonContract.States.Read(json, typeof(TState));
            return JsonUsage.FindLost(json, shape) is { } lost
                ? throw new JsonException(lost.DescribeUnknown())
                : state;
        }
    }

    private sealed class View<TState>(Lazy<byte[]> verified, Func<byte[]> serialize) : ICanonicalSnapshot
    {
        public string Format => JsonDigest.FormatOf<TState>();

        public IEnumerable<ReadOnlyMemory<byte>> Blocks() => StreamSnapshot.BlocksOf(verified.Value);

        public IEnumerable<ReadOnlyMemory<byte>> CanonicalBlocks() => JsonDigest.BlocksOf<TState>(serialize());

        public void Dispose()
        {
        }
    }
}
