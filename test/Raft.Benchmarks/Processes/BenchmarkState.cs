using System.Globalization;
using System.Text;
using Raft.Collections.StateMachine;

namespace Raft.Benchmarks.Processes;

/// <summary>Creates write commands for the key-value store.</summary>
internal sealed class KeyValueLoad(int keys, int bytes)
{
    private readonly byte[] _values = [.. Enumerable.Range(0, bytes).Select(static index => (byte)index)];

    public int Keys => keys;

    /// <summary>
    /// Creates a command that sets a key to a value of the given size, which must not exceed the value size used to fill the
    /// store.
    /// </summary>
    public Apply Put(int key, int size) => new(KeyValueCommandCodec.Encode(KeyValueCommand.Put(
        Encoding.ASCII.GetBytes(key.ToString("D12", CultureInfo.InvariantCulture)), _values.AsMemory(0, size))));
}

/// <summary>A minimal state machine that counts commands.</summary>
internal sealed class CountingStateMachine : IStateMachine
{
    private long _count;

    public object? Apply(in Command command)
    {
        _count++;
        return null;
    }

    public object? Query(object query) => _count;

    public IStateMachineSnapshot TakeSnapshot()
    {
        var count = _count;
        return new StreamSnapshot(stream => stream.Write(BitConverter.GetBytes(count)));
    }

    public IStateMachineRestore BeginRestore() =>
        StreamRestore.Of(static stream => new BinaryReader(stream).ReadInt64(), count => _count = count);
}
