using Raft.Tables.Formats;
using Raft.Tables.Transactions;

namespace Raft.Simulation.Product;

/// <summary>
/// Transfers the leadership of a healthy group at the worst moment, whenever its leader logs a claim. No timer or message may
/// become a suspect that way, which is the step before it is parked.
/// </summary>
internal sealed class PlannedTransfers(TypedService service)
{
    private const int Writes = 8;
    private const int Transfers = 6;

    // Older timers may still carry the claims of leaders that were lost.
    private long? _checkedAfter;
    private int _transfers;

    private SimulatedCluster Cluster => service.Cluster;

    public async Task CheckAsync()
    {
        var key = service.Keys[0];
        if (service.Group.Leader is not { } leader || TypedService.FindMachine(leader) is not { } machine)
        {
            return;
        }

        // False hints may depose a leader.
        var hints = Cluster.World.Hints;
        Cluster.World.Hints = null;
        _checkedAfter = machine.Rows.Header.LastNumber;
        for (var write = 0; write < Writes; write++)
        {
            await Cluster.TryAsync(service.AppendAsync(caller: 0, key));
        }

        await Cluster.DelayAsync(TimeSpan.FromSeconds(4));
        _checkedAfter = null;

        // A refused transfer keeps the deliveries waiting for a moment.
        await Cluster.DelayAsync(TimeSpan.FromSeconds(2));
        Cluster.World.Hints = hints;
    }

    public void OnEvaluating(Replica leader, TransactionInput input)
    {
        if (_checkedAfter is not null && _transfers < Transfers && input.Command.Format == PayloadFormat.Bytes
            && EffectChangeFormat.ReadChanges(input.Command.Bytes) is [{ Record.Unfinished: > 0 }, ..])
        {
            _transfers++;
            Cluster.Coverage.Add("transfer during a claim");
            Cluster.Spawn(() => TypedSteps.AskAsync(leader, new TransferLeadership(default)));
        }
    }

    /// <summary>Judges the new record of a timer or message, which the transaction with a number has created.</summary>
    public void OnRecorded(long number, AttemptRecord record)
    {
        if (number > _checkedAfter && record.Unfinished >= AttemptRecord.MaxUnfinished)
        {
            Cluster.Report($"a planned transfer was taken for a crash; {record} of transaction {number}");
        }
    }
}
