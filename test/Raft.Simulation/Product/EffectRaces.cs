using Raft.Tables.Formats;
using Raft.Tables.Transactions;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>Provokes races of timers and deliveries that random faults rarely hit. The usual rules judge them.</summary>
internal sealed class EffectRaces(TypedService service)
{
    private static readonly TimeSpan LeaderPause = TimeSpan.FromSeconds(3);

    private readonly SeededRandom _random = SeededRandom.Stream(service.Cluster.World.Seed, "races");
    private bool _pausesAfterClaims;

    private SimulatedCluster Cluster => service.Cluster;

    private KeyHistory Key => service.Keys[0];

    public async Task RunAsync()
    {
        await DeposeDeliveringLeaderAsync(duration: TimeSpan.FromMilliseconds(500));
        await SetClocksBackAsync();
        await PauseAfterClaimsAsync();
        await ReturnToDeliveringLeaderAsync();
    }

    public void OnEvaluating(Replica leader, TransactionInput input)
    {
        if (_pausesAfterClaims && input.Command.Format == PayloadFormat.Bytes
            && EffectChangeFormat.ReadChanges(input.Command.Bytes) is [{ Record.Unfinished: > 0 }, ..])
        {
            Cluster.Spawn(async () =>
            {
                await Cluster.DelayAsync(_random.Between(TimeSpan.Zero, TimeSpan.FromMilliseconds(3)));
                await EffectOperator.PauseAsync(leader, EffectKinds.Timers);
            });
        }
    }

    /// <summary>Deposes a leader during an attempt. Its state machine learns of that later than its node.</summary>
    private async Task<Replica?> DeposeDeliveringLeaderAsync(TimeSpan duration)
    {
        service.Couriers.Duration = duration;
        await AppendAsync(count: 3);
        var leader = service.Group.Leader;
        if (leader?.Server.Incarnation is { } process)
        {
            process.PausedUntil = (Cluster.Now + LeaderPause).Ticks;
            process.BlockedUntil = process.PausedUntil + (TimeSpan.TicksPerSecond / 2);
        }

        await Cluster.DelayAsync(1.5 * LeaderPause);
        service.Couriers.Duration = null;
        return leader;
    }

    /// <summary>Makes a server the leader again while its attempt of an earlier term still runs.</summary>
    private async Task ReturnToDeliveringLeaderAsync()
    {
        if (await DeposeDeliveringLeaderAsync(duration: TimeSpan.FromMinutes(1)) is { } former
            && former.Group.Leader is { } leader)
        {
            await TypedSteps.AskAsync(leader, new TransferLeadership(former.Id));
            await Cluster.DelayAsync(TimeSpan.FromSeconds(5));
        }
    }

    private async Task SetClocksBackAsync()
    {
        await AppendAsync(count: 12);
        foreach (var server in Cluster.Servers)
        {
            Cluster.Clocks.Step(server, TimeSpan.FromSeconds(-2));
        }

        await Cluster.DelayAsync(TimeSpan.FromSeconds(6));
    }

    /// <summary>A timer is proposed once its claim is applied, and by then a pause is evaluated, but not applied.</summary>
    private async Task PauseAfterClaimsAsync()
    {
        _pausesAfterClaims = true;
        await AppendAsync(count: 12);
        await Cluster.DelayAsync(TimeSpan.FromSeconds(5));
        _pausesAfterClaims = false;
    }

    private Task<bool[]> AppendAsync(int count) =>
        Task.WhenAll(Enumerable.Range(0, count).Select(_ => Cluster.TryAsync(service.AppendAsync(caller: 0, Key))));
}
