using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>
/// Checks, in a cluster without faults, a spike of commands that a <see cref="Ledger"/> is too slow for: it serves what it can,
/// refuses the rest as not done, says so, and recovers at once.
/// </summary>
internal sealed class CommandSpikes(LedgerService service)
{
    private const string Prefix = "spike#";
    private const int Commands = 600;

    private static readonly TimeSpan CommandTime = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan PromptTime = TimeSpan.FromSeconds(2);

    private readonly SeededRandom _random = SeededRandom.Stream(service.Cluster.World.Seed, $"spikes of {service.Name}");
    private readonly HashSet<string> _applied = [];

    private SimulatedCluster Cluster => service.Cluster;

    /// <summary>Lets a spike's command take its time.</summary>
    public void Run(Replica? replica, object? command)
    {
        if (command is string text && text.StartsWith(Prefix, StringComparison.Ordinal))
        {
            _applied.Add(text);
            replica?.Server.Incarnation!.Work(Cluster.Now, CommandTime);
        }
    }

    public async Task CheckAsync()
    {
        var group = service.Group;
        if (!_random.Chance(0.5) || group.Leader is not { Node.Term: var term } leader)
        {
            return;
        }

        Cluster.Coverage.Count("command spike checked");

        // A connection keeps a client's requests in order. Out of order, most would be sent twice, and its window would shrink.
        var network = service.Hosts.Network;
        network.Faults = network.Faults with { MinDelay = network.Faults.MaxDelay };
        var pause = CommandTime / _random.Pick(4, 10);
        var calls = new List<Task<RaftFailure?>>();
        while (calls.Count < Commands)
        {
            calls.Add(ApplyAsync(calls.Count));
            await Cluster.DelayAsync(pause);
        }

        await Cluster.DelayAsync(Timeout / 2);
        var status = await service.Deployment.AskLocallyAsync(leader.Id);
        var failures = await Task.WhenAll(calls);
        var endedAt = Cluster.Now;
        var isServed = await ApplyAsync(Commands) is null && Cluster.Now - endedAt < PromptTime;
        if (failures.Where((failure, number) => failure?.Outcome == RaftOutcome.NotDone && WasApplied(number)).Any())
        {
            Cluster.Report($"a command that was shed has been applied; {group}");
        }

        // A change of the leader makes outcomes unknown, whatever the load.
        if (group.Leader?.Node?.Term != term)
        {
            return;
        }

        var unknown = failures.Count(static failure => failure?.Outcome == RaftOutcome.Unknown);
        var succeeded = failures.Count(static failure => failure is null);
        if (unknown > Commands / 100 || succeeded < 0.9 * (Timeout / CommandTime) || !isServed)
        {
            Cluster.Report($"a spike has stopped the group; {succeeded} succeeded, and {unknown} are unknown in {group}");
        }

        if (status is { Shedding: null })
        {
            Cluster.Report($"a leader that sheds load does not say so; {group}");
        }
    }

    private static string CommandOf(int number) => FormattableString.Invariant($"{Prefix}{number}");

    private bool WasApplied(int number) => _applied.Contains(CommandOf(number));

    private async Task<RaftFailure?> ApplyAsync(int number)
    {
        try
        {
            await service.Admin.ApplyAsync(CommandOf(number), Timeout);
            return null;
        }
        catch (RaftRequestException failed)
        {
            return failed.Failure;
        }
    }
}
