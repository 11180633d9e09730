using Raft.Collections;
using Raft.Collections.StateMachine;
using Raft.TestKit.Groups;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Tests.Collections;

/// <summary>Tests that the leader of simulated servers gives the keys the real time before anybody uses them.</summary>
public sealed class ExpiryOutageTests
{
    private static readonly byte[] Key = "code"u8.ToArray();
    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(40);

    private readonly SimulatedWorld _world = new(1, new Trace(false), []);
    private SimulatedGroup _group = null!;

    public enum Outage
    {
        Killed,
        Isolated,
        Frozen,
    }

    public static TheoryData<int, Outage, bool> Outages => new()
    {
        { 1, Outage.Killed, true }, { 1, Outage.Killed, false }, { 1, Outage.Frozen, true },
        { 3, Outage.Killed, true }, { 3, Outage.Killed, false }, { 3, Outage.Isolated, true }, { 3, Outage.Isolated, false },
        { 3, Outage.Frozen, true },
    };

    [Theory]
    [MemberData(nameof(Outages))]
    public void First_request_after_an_outage_finds_a_written_key_gone(int servers, Outage outage, bool isRead)
    {
        Start(servers);
        Write();

        Interrupt(outage, TimeToLive + TimeSpan.FromSeconds(1));

        var check = KeyValueTransaction.Encode([KeyValueCommand.Check(Key, KeyValueCondition.Absent)]);
        Assert.True(isRead ? !Read().Exists : Apply(check).Kind == KeyValueResultKind.Committed);
    }

    [Theory]
    [InlineData(Outage.Killed)]
    [InlineData(Outage.Isolated)]
    public void Renewed_key_survives_an_outage(Outage outage)
    {
        Start(3);
        Write();
        Apply(KeyValueCommandCodec.Encode(KeyValueCommand.Renew(Key, (long)TimeToLive.TotalMilliseconds)));

        Interrupt(outage, 2 * TimeToLive);

        Assert.InRange(Read().TimeToLive!.Value, 34_000, 40_000);
    }

    [Theory]
    [InlineData(true, 1, true)]
    [InlineData(true, -1, true)]
    [InlineData(true, -1, false)]
    [InlineData(false, 1, true)]
    [InlineData(false, 1, false)]
    [InlineData(false, -1, true)]
    public void One_wrong_clock_of_three_changes_no_time(bool isLeaders, int hours, bool staysWrong)
    {
        Start(3);
        var wrong = _group.Servers.Find(server => server == AwaitLeader() == isLeaders)!;
        wrong.StepClock(TimeSpan.FromHours(hours));
        Run(TimeSpan.FromSeconds(1));
        var writtenAt = _world.Elapsed;
        Write();
        wrong.StepClock(TimeSpan.FromHours(staysWrong ? 0 : -hours));

        Interrupt(Outage.Killed, TimeToLive / 2);
        Run(TimeSpan.FromSeconds(5));

        var left = TimeSpan.FromMilliseconds(Read().TimeToLive!.Value);
        Assert.InRange((_world.Elapsed + left - writtenAt - TimeToLive).TotalMilliseconds, 0, 500);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(-1)]
    public void Last_two_voters_serve_a_key_although_their_clocks_disagree(int hours)
    {
        Start(3);
        Write();
        var leader = AwaitLeader();
        _group.Servers.Find(server => server != leader)!.StepClock(TimeSpan.FromHours(hours));

        _group.Kill(leader);

        Assert.InRange(Read().TimeToLive!.Value, 30_000, 40_000);
    }

    [Fact]
    public void Idle_group_records_its_clocks_once()
    {
        Start(3);
        Read();
        Run(TimeSpan.FromSeconds(1));
        var lastIndex = AwaitLeader().Observe()!.Value.Log.LastIndex;

        Run(TimeSpan.FromSeconds(30));

        Assert.Equal(lastIndex, AwaitLeader().Observe()!.Value.Log.LastIndex);
    }

    private void Start(int servers) =>
        _group = new SimulatedGroup(_world, new GroupPlan { Servers = servers }, static _ => new KeyValueStateMachine());

    private void Run(TimeSpan time) => _world.RunUntil(_world.Elapsed + time, static () => false);

    private void Interrupt(Outage outage, TimeSpan duration)
    {
        var end = _world.Elapsed + duration;
        (Action<SimulatedServer> Begin, Action<SimulatedServer> End) fault = outage switch
        {
            Outage.Killed => (_group.Kill, _group.Start),
            Outage.Isolated => (_group.Isolate, _group.Reconnect),
            _ => (server => server.Incarnation!.PausedUntil = end.Ticks, static _ => { }),
        };
        _group.Servers.ForEach(fault.Begin);

        // A request then waits for a frozen leader, as its timers do.
        Run(duration - TimeSpan.FromMilliseconds(50));
        _group.Servers.ForEach(fault.End);
    }

    private SimulatedServer AwaitLeader()
    {
        _world.RunUntil(_world.Elapsed + TimeSpan.FromSeconds(30), () => _group.Leader is not null);
        return _group.Leader!;
    }

    private void Write() => Apply(KeyValueCommandCodec.Encode(
        KeyValueCommand.Put(Key, default) with { TimeToLive = (long)TimeToLive.TotalMilliseconds }));

    private KeyValueResult Apply(byte[] command) => KeyValueResult.Decode(BytesOf(Ask<Applied>(new Apply(command)).Result))!;

    private KeyValueQueryResult.Value Read() => (KeyValueQueryResult.Value)KeyValueQueryResult.Decode(
        BytesOf(Ask<ReadResult>(new Read((ReadOnlyMemory<byte>)KeyValueQuery.Get(Key).Encode())).Result))!;

    private static ReadOnlyMemory<byte> BytesOf(object? result) => result as byte[] ?? (ReadOnlyMemory<byte>)result!;

    /// <summary>Sends a request as soon as a server leads, and again if that one loses its leadership.</summary>
    private T Ask<T>(IRaftRequest request)
    {
        object? response = null;
        for (var attempt = 0; attempt < 5 && response is (null or LeadershipLost or NotLeader); attempt++)
        {
            response = null;
            _group.Ask(AwaitLeader(), request, received => response = received);
            _world.RunUntil(_world.Elapsed + TimeSpan.FromSeconds(10), () => response is not null);
        }

        return Assert.IsType<T>(response);
    }
}
