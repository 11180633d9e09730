using System.Text.Json;
using Raft.Actors.Api.Json;

namespace Raft;

/// <summary>Creates and restores JSON snapshots of a <b>small</b> state that consists of one object.</summary>
/// <remarks>
/// The same compatibility rules apply as for commands: a later release may add and remove properties
/// (docs/guide/state-machines.md, Evolving commands and state).
/// </remarks>
/// <example>
/// In a state machine:
/// <code>
/// public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(_state);
/// public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore&lt;State&gt;(state => _state = state);
/// </code>
/// </example>
public static class JsonSnapshot
{
    /// <summary>Captures the state, so that later commands may modify it.</summary>
    /// <remarks>
    /// A state of records, classes, arrays, lists and dictionaries is copied, and serialized in the background. So are hash sets
    /// and immutable collections of immutable items. A state that declares another collection, a tuple, an interface, derived
    /// types or a recursive type is serialized at once, while commands wait.
    /// </remarks>
    /// <typeparam name="TState">The type of the state.</typeparam>
    /// <param name="state">The state, which must round-trip through JSON without loss.</param>
    /// <returns>
    /// An <see cref="ICanonicalSnapshot"/>, which enables consistency checks. They ignore the order in dictionaries and sets,
    /// but not in lists and arrays, so sort a set before copying it into a list.
    /// </returns>
    /// <exception cref="NotSupportedException">
    /// The type does not round-trip through JSON. The message names the part that would be lost.
    /// </exception>
    public static IStateMachineSnapshot Of<TState>(TState state)
        where TState : notnull
    {
        var info = JsonContract.GetTypeInfo<TState>();
        return PlainData.Copy(state) is { } copy ? new View<TState>(new(() => Serialize(copy))) : new(new(Serialize(state)));

        StreamSnapshot Serialize(object value) => new(stream => JsonSerializer.Serialize(stream, value, info));
    }

    /// <summary>
    /// Creates a restore that deserializes the state from JSON. It fails if an unknown property holds data, unless that is a
    /// <see cref="RemovedPropertyAttribute">removed property</see>.
    /// </summary>
    /// <typeparam name="TState">The type of the state.</typeparam>
    /// <param name="install">A callback that installs the deserialized state in the state machine.</param>
    /// <returns>The object to return from <see cref="IStateMachine.BeginRestore"/>.</returns>
    /// <exception cref="NotSupportedException">
    /// The type does not round-trip through JSON. The message names the part that would be lost.
    /// </exception>
    public static IStateMachineRestore Restore<TState>(Action<TState> install)
        where TState : notnull
    {
        var info = JsonContract.GetTypeInfo<TState>();
        return StreamRestore.Of(Read, install);

        TState Read(Stream stream)
        {
            ReadOnlySpan<byte> json = ((MemoryStream)stream).GetBuffer().AsSpan(0, (int)stream.Length);
            var state = (TState?)JsonSerializer.Deserialize(json, info) ?? throw new JsonException("the state is null");
            return JsonUsage.FindLost(json, JsonShape.Of<TState>()) is { } lost
                ? throw new JsonException(lost.DescribeUnknown())
                : state;
        }
    }

    private sealed class View<TState>(Lazy<StreamSnapshot> json) : ICanonicalSnapshot
    {
        public string Format => JsonDigest.FormatOf<TState>();

        public IEnumerable<ReadOnlyMemory<byte>> Blocks() => json.Value.Blocks();

        public IEnumerable<ReadOnlyMemory<byte>> CanonicalBlocks() => JsonDigest.BlocksOf<TState>(json.Value.Bytes);

        public void Dispose()
        {
        }
    }
}
