using Raft.Collections.StateMachine;
using Raft.Simulation.Registers;
using Raft.TestKit.Network;

namespace Raft.Simulation.Faults;

/// <summary>Takes some disks down to their reserve for a while.</summary>
internal sealed record FullDisks(ImmutableArray<ServerId> Servers, TimeSpan For) : Fault
{
    protected override string Description => $"the disks of [{string.Join(' ', Servers)}] are full for {FormatDuration(For)}";

    public static FullDisks Draw(FaultDraw from)
    {
        // Equal disks become full together.
        var share = from.Random.Pick(1, 1, 0.5);
        return new([.. from.Servers.Where(_ => from.Random.Chance(share))], from.Length(0.5, 8, 20));
    }

    public override void Inject(Nemesis nemesis)
    {
        var until = nemesis.Group.LowDisksUntil;
        foreach (var server in Servers)
        {
            until[server] = Math.Max(until.GetValueOrDefault(server), nemesis.World.Now + For.Ticks);
        }
    }
}

/// <summary>Sets a small quota for the key-value store, and sends the leader writes and removals that run into it.</summary>
internal sealed record QuotaPressure(long QuotaBytes, ImmutableArray<byte[]> Commands) : Fault
{
    private const int MaxCommands = 20;

    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(50);

    protected override string Description => $"a quota of {QuotaBytes} bytes, and {Commands.Length} changes of keys";

    public static QuotaPressure Draw(FaultDraw from)
    {
        return new(1 + from.Random.Next(1000), [.. Enumerable.Range(0, 1 + from.Random.Next(MaxCommands)).Select(_ => Next())]);

        byte[] Next() => from.Random.Chance(0.3)
            ? KeyValueTransaction.Encode([Change(from.Random.Next(4)), Change(4 + from.Random.Next(4))])
            : KeyValueCommandCodec.Encode(Change(from.Random.Next(8)));

        KeyValueCommand Change(int key) => from.Random.Chance(0.3)
            ? KeyValueCommand.Delete(new[] { (byte)('a' + key) })
            : KeyValueCommand.Put(new[] { (byte)('a' + key) }, new byte[from.Random.Next(30)]);
    }

    public override void Inject(Nemesis nemesis)
    {
        foreach (var (position, command) in Commands.Prepend((byte[])KeyValueQuota.CreateRequest(QuotaBytes).Command).Index())
        {
            // The clients' command IDs are positive.
            var id = -1 - (Number * (MaxCommands + 1L)) - position;
            nemesis.ScheduleAfter(position * Interval, () => Send(nemesis, id, command));
        }
    }

    private static void Send(Nemesis nemesis, long id, byte[] command)
    {
        if (nemesis.Group.Leader is { } leader)
        {
            byte[] bytes = [.. new RegisterCommand(id, OperationKind.Store, 0, 0, 0).ToBytes(), .. command];
            var network = nemesis.Group.Network;
            var sender = new ClientRef(nemesis.World, network, $"keys{id}", static _ => { });
            network.Request(leader, new Apply(bytes), sender, static _ => { });
        }
    }
}
