using Raft.Collections;
using Raft.Collections.StateMachine;

namespace Raft.Simulation.Registers;

/// <summary>
/// The library's key-value store, which runs alongside the registers of a state machine in memory. It checks the store's quota
/// after each command. Its digest includes the usage and the quota, so replicas must agree on them too.
/// </summary>
/// <param name="report">A callback for violations.</param>
internal sealed class KeyTable(Action<string> report)
{
    // Null until the first command, so that seeds without one have no blocks in their snapshots.
    private KeyValueStateMachine? _store;

    /// <summary>A digest of the whole state. It is 0 before the first command.</summary>
    public ulong Digest { get; private set; }

    public object? Apply(in Command command)
    {
        var store = _store ??= new KeyValueStateMachine();
        var before = UsageOf(store);
        var result = store.Apply(command with { Bytes = command.Bytes[RegisterCommand.Size..] });
        var after = UsageOf(store);
        if (after.UsedBytes > Math.Max(before.UsedBytes, after.QuotaBytes))
        {
            report($"quota: entry {command.Index} raised the usage to {after.UsedBytes}, but the quota is {after.QuotaBytes}");
        }

        if (KeyValueResult.Decode((byte[])result!)!.Refusal is { } refusal
            && (after != before || refusal.AddedBytes <= 0 || before.UsedBytes + refusal.AddedBytes <= before.QuotaBytes))
        {
            report($"quota: entry {command.Index} was refused with {refusal}, but the usage went from {before} to {after}");
        }

        UpdateDigest();
        return result;
    }

    public IReadOnlyList<ReadOnlyMemory<byte>> TakeSnapshot()
    {
        using var snapshot = _store?.TakeSnapshot();
        return [.. snapshot?.Blocks().Select(static block => (ReadOnlyMemory<byte>)block.ToArray()) ?? []];
    }

    public void Restore(IReadOnlyList<ReadOnlyMemory<byte>> blocks)
    {
        _store = blocks.Count == 0 ? null : new KeyValueStateMachine();
        using (var restore = _store?.BeginRestore())
        {
            foreach (var block in blocks)
            {
                restore!.Add(block);
            }

            restore?.Complete();
        }

        UpdateDigest();
    }

    private static KeyValueQueryResult.Usage UsageOf(KeyValueStateMachine store) =>
        (KeyValueQueryResult.Usage)KeyValueQueryResult.Decode((byte[])store.Query(KeyValueQuery.Usage().Encode())!)!;

    private void UpdateDigest() => Digest = _store is null ? 0 : TakeSnapshot().Aggregate(
        TestKit.World.Digest.Of(UsageOf(_store).Encode(), TestKit.World.Digest.Start),
        static (digest, block) => TestKit.World.Digest.Of(block.Span, digest));
}
