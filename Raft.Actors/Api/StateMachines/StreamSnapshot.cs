namespace Raft;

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

    /// <summary>
    /// Serializes the state into an in-memory buffer, as a snapshot that enables consistency checks
    /// (docs/guide/low-level-state-machines.md).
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
    public IEnumerable<ReadOnlyMemory<byte>> Blocks() => BlocksOf(_bytes);

    /// <inheritdoc />
    public void Dispose()
    {
        // Nothing to release: the buffer is managed memory.
    }

    internal static IEnumerable<ReadOnlyMemory<byte>> BlocksOf(byte[] bytes)
    {
        for (var from = 0; from < bytes.Length; from += BlockLength)
        {
            yield return bytes.AsMemory(from, Math.Min(BlockLength, bytes.Length - from));
        }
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
/// <remarks>
/// Reading and installing are separate steps, so that an unreadable backup is refused before any change.
/// <para>The callback must leave the stream at its end. Otherwise the snapshot is refused, because the restored state would lack
/// what the other bytes hold. Read any decompressor around it to its end too. To drop data on purpose, read it or seek past
/// it.</para>
/// </remarks>
/// <param name="read">
/// A callback that reads the state, without changing the state machine, and returns an action that installs it. It must throw if
/// the data is invalid, and the action must not.
/// </param>
public sealed class StreamRestore(Func<Stream, Action> read) : IStateMachineRestore
{
    private MemoryStream _buffer = new();
    private Action? _install;

    /// <summary>Creates a restore of a state that consists of one value.</summary>
    /// <typeparam name="TState">The type of the state.</typeparam>
    /// <param name="read">Reads the state, without changing the state machine. It must throw if the data is invalid.</param>
    /// <param name="install">Installs the state in the state machine. It must not throw.</param>
    /// <returns>The object to return from <see cref="IStateMachine.BeginRestore"/>.</returns>
    public static StreamRestore Of<TState>(Func<Stream, TState> read, Action<TState> install) => new(stream =>
    {
        var state = read(stream);
        return () => install(state);
    });

    /// <inheritdoc />
    public void Add(ReadOnlyMemory<byte> block) => _buffer.Write(block.Span);

    /// <inheritdoc />
    public void Check()
    {
        if (_install is not null)
        {
            return;
        }

        using var content = new RestoreStream(_buffer.GetBuffer().AsMemory(0, (int)_buffer.Length));
        var install = read(content);
        if (content.Position < content.Length)
        {
            throw new InvalidDataException(
                $"the state machine's restore stopped at byte {content.Position} of {content.Length}, so its state would be "
                + "incomplete. Run a build that reads the whole snapshot; to drop data on purpose, seek to the stream's end");
        }

        _install = install;

        // The restore may now wait for other groups, and should not hold the state twice meanwhile.
        _buffer = new MemoryStream();
    }

    /// <inheritdoc />
    public void Complete()
    {
        Check();
        _install!();
    }

    /// <inheritdoc />
    public void Dispose() => _buffer.Dispose();
}
