namespace Raft.Actors.StateMachine;

/// <summary>
/// A snapshot of a <b>small</b> state that is serialized to a stream. Restore it with <see cref="StreamRestore"/>.
/// </summary>
/// <remarks>
/// The state is serialized immediately, which blocks commands, and is buffered in memory. For a state larger than a few MiB,
/// implement <see cref="IStateMachineSnapshot"/> directly.
/// </remarks>
public sealed class StreamSnapshot : IStateMachineSnapshot
{
    private const int BlockLength = 64 * 1024;

    private readonly byte[] _bytes;

    /// <summary>Serializes the state into an in-memory buffer.</summary>
    /// <param name="write">A callback that writes the state to the stream. It runs before the constructor returns.</param>
    public StreamSnapshot(Action<Stream> write)
    {
        using var stream = new MemoryStream();
        write(stream);
        _bytes = stream.ToArray();
    }

    internal ReadOnlyMemory<byte> Bytes => _bytes;

    /// <summary>
    /// Serializes the state into an in-memory buffer, as a snapshot that enables consistency checks
    /// (docs/guide/state-machines.md).
    /// </summary>
    /// <param name="write">
    /// A callback that writes the state. Equal states must produce equal bytes, so sort dictionaries and sets, and compare
    /// strings ordinally.
    /// </param>
    /// <param name="format">
    /// The name of the encoding; empty by default. Change it in any release that serializes the same state differently.
    /// </param>
    /// <returns>The snapshot to return from <see cref="IStateMachine.TakeSnapshot"/>.</returns>
    public static ICanonicalSnapshot Canonical(Action<Stream> write, string format = "") =>
        new CanonicalView(new StreamSnapshot(write), format);

    /// <inheritdoc />
    public IEnumerable<ReadOnlyMemory<byte>> Blocks()
    {
        for (var from = 0; from < _bytes.Length; from += BlockLength)
        {
            yield return _bytes.AsMemory(from, Math.Min(BlockLength, _bytes.Length - from));
        }
    }

    /// <inheritdoc />
    public void Dispose()
    {
        // Nothing to release: the buffer is managed memory.
    }

    private sealed class CanonicalView(StreamSnapshot snapshot, string format) : ICanonicalSnapshot
    {
        public string Format => format;

        public IEnumerable<ReadOnlyMemory<byte>> Blocks() => snapshot.Blocks();

        public void Dispose() => snapshot.Dispose();
    }
}

/// <summary>
/// Restores a <see cref="StreamSnapshot"/> by buffering all blocks in memory and reading them as one stream. Not thread-safe.
/// </summary>
public sealed class StreamRestore : IStateMachineRestore
{
    private readonly MemoryStream _buffer = new();
    private readonly Func<Stream, Action> _read;
    private readonly bool _mayCheck;

    /// <summary>
    /// Creates a restore that reads and installs the state in one step. <see cref="Check"/> then validates nothing.
    /// </summary>
    /// <param name="read">
    /// A callback that reads the whole state and only then installs it. It must throw if the data is invalid.
    /// </param>
    public StreamRestore(Action<Stream> read) => _read = stream => () => read(stream);

    /// <summary>
    /// Creates a restore that reads and installs the state in separate steps, so that <see cref="Check"/> can validate the
    /// data.
    /// </summary>
    /// <param name="read">
    /// A callback that reads the state and returns an action that installs it. It must throw if the data is invalid.
    /// </param>
    public StreamRestore(Func<Stream, Action> read) => (_read, _mayCheck) = (read, true);

    /// <inheritdoc />
    public void Add(ReadOnlyMemory<byte> block) => _buffer.Write(block.Span);

    /// <inheritdoc />
    public void Check()
    {
        if (_mayCheck)
        {
            _ = Read();
        }
    }

    /// <inheritdoc />
    public void Complete() => Read()();

    /// <inheritdoc />
    public void Dispose() => _buffer.Dispose();

    private Action Read()
    {
        _buffer.Position = 0;
        return _read(_buffer);
    }
}
