namespace Raft.Actors.Client;

/// <summary>
/// Copies a busy client's small byte commands into shared blocks. A local leader's log keeps each copy for long, and the
/// garbage collector would move a small array twice, which costs a tenth of the throughput. Thread-safe.
/// </summary>
/// <remarks>
/// One entry keeps its whole block in memory, even if all other commands in it were rejected. Each block must therefore be
/// earned by as many bytes of applied commands.
/// </remarks>
internal sealed class CommandArena
{
    /// <summary>The size of a block, which puts it on the large object heap.</summary>
    public const int BlockBytes = 128 * 1024;

    private const int MaxCommandBytes = 2048;
    private const int MaxCredit = 4 * BlockBytes;

    private readonly Lock _lock = new();
    private Memory<byte> _free;
    private int _credit;

    /// <summary>Creates a request with its own copy of the command's bytes.</summary>
    public Apply CreateRequest(object command)
    {
        var bytes = BytesOf(command);
        if (bytes.Length is 0 or > MaxCommandBytes || !TryAllocate(bytes.Length, out var copy))
        {
            return new Apply(command);
        }

        bytes.CopyTo(copy);
        return new Apply(string.Empty) { OwnedCommand = (ReadOnlyMemory<byte>)copy };
    }

    public void OnApplied(Apply request)
    {
        var length = BytesOf(request.Command).Length;
        if (length is > 0 and <= MaxCommandBytes && Volatile.Read(ref _credit) < MaxCredit)
        {
            Interlocked.Add(ref _credit, length);
        }
    }

    private static ReadOnlyMemory<byte> BytesOf(object command) => command switch
    {
        byte[] bytes => bytes,
        ReadOnlyMemory<byte> bytes => bytes,
        _ => default,
    };

    private bool TryAllocate(int length, out Memory<byte> memory)
    {
        lock (_lock)
        {
            if (_free.Length < length)
            {
                if (Volatile.Read(ref _credit) < BlockBytes)
                {
                    memory = default;
                    return false;
                }

                Interlocked.Add(ref _credit, -BlockBytes);
                _free = new byte[BlockBytes];
            }

            memory = _free[..length];
            _free = _free[length..];
            return true;
        }
    }
}
