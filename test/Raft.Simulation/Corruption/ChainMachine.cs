using System.Text.Json;
using Raft.Actors.StateMachine;
using Raft.TestKit.World;

namespace Raft.Simulation.Corruption;

/// <summary>A hash chain over all writes in order, so that a lost or changed write stays detectable.</summary>
/// <param name="Index">The log index of the last write.</param>
/// <param name="Digest">The hash of all writes so far.</param>
/// <param name="CorruptedOn">The server on which the state was corrupted, or null if it is correct.</param>
internal sealed record Chain(long Index, ulong Digest, string? CorruptedOn)
{
    public static readonly Chain Empty = new(0, 0, null);

    public Chain Add(long index, long write) => this with { Index = index, Digest = Mix(write) };

    public Chain Corrupt(string server, long noise) => this with { Digest = Mix(noise), CorruptedOn = server };

    private ulong Mix(long value) => TestKit.World.Digest.Mix(Digest, (ulong)value);
}

/// <summary>An in-memory state machine that can be corrupted, and that reports its calls to the invariant checker.</summary>
internal class ChainMachine(Replica replica, CorruptionRules rules, SeededRandom random) : IStateMachine
{
    public Chain State { get; protected set; } = Chain.Empty;

    protected Replica Replica => replica;

    /// <summary>Changes the state silently, as a flipped bit in memory does.</summary>
    public void Corrupt() => State = State.Corrupt(replica.Name, (long)random.NextBits());

    public object? Apply(in Command command)
    {
        rules.OnApplied(command.Index, (long)command.Value!);
        State = State.Add(command.Index, (long)command.Value);
        MayHitDamage(0.05);
        if (replica.IsNondeterministic)
        {
            Corrupt();
        }

        return null;
    }

    public object? Query(object query)
    {
        rules.OnServed(replica, "a query");
        MayHitDamage(0.3);
        return State.Index;
    }

    public IStateMachineSnapshot TakeSnapshot() => new Snapshot(this, State);

    public IStateMachineRestore BeginRestore() => new StreamRestore(stream =>
    {
        MayHitDamage(0.3);
        var state = JsonSerializer.Deserialize<Chain>(stream)!;
        return () => rules.OnRestored(replica, State = state);
    });

    protected void MayHitDamage(double rate)
    {
        if (replica.IsDamaged && random.Chance(rate))
        {
            throw new StateDamagedException("a simulated checksum mismatch");
        }
    }

    private IEnumerable<ReadOnlyMemory<byte>> Read(Chain state)
    {
        MayHitDamage(1);
        yield return JsonSerializer.SerializeToUtf8Bytes(state);
    }

    private IEnumerable<ReadOnlyMemory<byte>> Hash(Chain state)
    {
        rules.OnHashed(replica, state);
        yield return BitConverter.GetBytes(state.Digest);
    }

    private sealed class Snapshot(ChainMachine machine, Chain state) : ICanonicalSnapshot
    {
        public IEnumerable<ReadOnlyMemory<byte>> Blocks() => machine.Read(state);

        public IEnumerable<ReadOnlyMemory<byte>> CanonicalBlocks() => machine.Hash(state);

        public void Dispose()
        {
        }
    }
}
