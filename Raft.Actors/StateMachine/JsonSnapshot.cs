using System.Text.Json;
using Raft.Actors.Json;

namespace Raft.Actors.StateMachine;

/// <summary>
/// Snapshots of a <b>small</b> state that is one object, as JSON. The next release reads them as it reads commands: it may add
/// and remove properties (docs/state-machines.md, The next release).
/// </summary>
/// <example><code>
/// public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(_state);
/// public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore&lt;State&gt;(state => _state = state);
/// </code></example>
public static class JsonSnapshot
{
    /// <summary>Writes the state at once, so that commands may change it afterwards.</summary>
    /// <param name="state">The state: an object of which JSON loses nothing.</param>
    /// <returns>
    /// An <see cref="ICanonicalSnapshot"/>, so replicas compare their states. The order in dictionaries and sets is ignored, the
    /// order in lists and arrays is not: do not copy a set into a list for the snapshot without sorting it.
    /// </returns>
    /// <exception cref="NotSupportedException">JSON would lose something of it; the message names it.</exception>
    public static IStateMachineSnapshot Of<TState>(TState state)
        where TState : notnull =>
        new View<TState>(new StreamSnapshot(stream => JsonSerializer.Serialize(stream, state, JsonContract.InfoOf<TState>())));

    /// <summary>Reads the state.</summary>
    /// <param name="take">Makes it the state machine's.</param>
    /// <exception cref="NotSupportedException">JSON would lose something of it; the message names it.</exception>
    public static IStateMachineRestore Restore<TState>(Action<TState> take)
        where TState : notnull
    {
        var info = JsonContract.InfoOf<TState>();
        return new StreamRestore(stream =>
        {
            var state = (TState?)JsonSerializer.Deserialize(stream, info) ?? throw new JsonException("the state is null");
            return () => take(state);
        });
    }

    private sealed class View<TState>(StreamSnapshot json) : ICanonicalSnapshot
    {
        public string Format => JsonDigest.FormatOf<TState>();

        public IEnumerable<ReadOnlyMemory<byte>> Blocks() => json.Blocks();

        public IEnumerable<ReadOnlyMemory<byte>> CanonicalBlocks() => JsonDigest.BlocksOf<TState>(json.Bytes);

        public void Dispose() => json.Dispose();
    }
}
