using System.Collections.Concurrent;
using Raft.Actors.Node;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Actors.Node.Consensus.Leader;

/// <summary>
/// Floods a leader that has a slow disk with commands. Every command must get a response, memory must stay bounded, and no
/// other sender may starve. No other test runs in parallel, because this one measures the process's memory.
/// </summary>
[Collection(ProcessGroup.Name)]
public sealed class FloodTests(ITestOutputHelper output) : GroupTest(output, TestTime.Real)
{
    private const int Commands = 100_000;

    private static readonly TimeSpan DiskTime = TimeSpan.FromMilliseconds(20);

    // On a busy machine, the flood's garbage collections alone pause all three servers for longer than the usual timeouts.
    private static readonly TimeSpan LongestPause = TimeSpan.FromSeconds(5);

    private protected override RaftSettings SettingsOf(int number, int size) => base.SettingsOf(number, size) with
    {
        HeartbeatTimeout = LongestPause,
        ElectionTimeout = LongestPause,
        LeaderLeaseTimeout = LongestPause,
        MaxLag = WaitTimeout,
        Journal = base.SettingsOf(number, size).Journal with { StallTimeout = WaitTimeout },
        Admission = new AdmissionSettings
        {
            MaxCommandsInFlight = 2000,
            MaxBytesInFlight = 1024 * 1024,
            MaxBytesWaiting = 1024 * 1024,
        },
    };

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Every_command_of_a_flood_gets_a_response_and_another_sender_is_not_starved()
    {
        StartGroup(3);
        var leader = await Leader();
        leader.Journal.WriteTime = DiskTime;
        var before = GC.GetTotalMemory(forceFullCollection: true);
        var responseCounts = new ConcurrentDictionary<Type, int>();
        var flood = Sys.ActorOf(Props.Create(() => new Counter(responseCounts)), "flood");
        var term = (await StatusOf(leader)).Term;
        using var watching = new CancellationTokenSource();
        var longest = LongestSilenceAsync(leader, watching.Token);
        var node = await Sys.ActorSelection(leader.Supervisor.Path / RaftSupervisor.NodeName).ResolveOne(WaitTimeout);
        var peakMailboxSize = 0;
        for (var number = 0; number < Commands; number++)
        {
            // Allocate a separate buffer per command, so that every queued command counts toward memory.
            leader.Supervisor.Tell(new Apply(new byte[1024]), flood);
            peakMailboxSize = Math.Max(peakMailboxSize, Math.Max(MailboxSizeOf(leader.Supervisor), MailboxSizeOf(node)));
        }

        // Another sender is rejected only occasionally, during and after the flood.
        var other = Sys.ActorOf(Props.Create(() => new Writer(leader.Supervisor)), "other");
        var written = await other.Ask<Written>(new Write(50), WaitTimeout * 3);
        await Eventually(() =>
        {
            Assert.Equal(Commands, responseCounts.Values.Sum());
            return Task.CompletedTask;
        });
        Output.WriteLine(
            $"{string.Join(", ", responseCounts.Select(static pair => $"{pair.Key.Name} {pair.Value}"))}; the other sender had "
                + $"{written.Refused} of {written.Refused + 50} commands rejected");
        Assert.Equal([nameof(Applied), nameof(Overloaded)], responseCounts.Keys.Select(static type => type.Name).Order());
        Assert.True(written.Refused <= 5, $"{written.Refused} commands were rejected");

        await watching.CancelAsync();
        Output.WriteLine(
            $"peak mailbox size: {peakMailboxSize} messages; "
                + $"longest time without leader contact: {(await longest).TotalMilliseconds:0} ms");
        Assert.InRange(peakMailboxSize, 1, 16384 + 1000);
        leader.Journal.WriteTime = TimeSpan.Zero;
        await Apply(leader, "after");
        var retained = GC.GetTotalMemory(forceFullCollection: true) - before;

        // A slow machine sends the flood over a longer time, so that more of it is applied, and rightly stays in memory.
        var applied = responseCounts[typeof(Applied)];
        Output.WriteLine($"{retained} bytes are retained for {applied} applied commands");
        Assert.InRange(retained, long.MinValue, 80_000_000 + (applied * 20_000L));
        Assert.Equal((leader.Id, term), ((await Leader()).Id, (await StatusOf(leader)).Term));
        await Eventually(async () => Assert.Equal(0, (await StatusOf(leader)).InFlight));
    }

    private static int MailboxSizeOf(IActorRef actor) => ((ActorRefWithCell)actor).Underlying.NumberOfMessages;

    /// <summary>Measures the longest time that any follower went without contact from the leader.</summary>
    private async Task<TimeSpan> LongestSilenceAsync(TestServer leader, CancellationToken until)
    {
        var longest = TimeSpan.Zero;
        while (!until.IsCancellationRequested)
        {
            foreach (var follower in Servers.Where(server => server.Id != leader.Id))
            {
                var silence = (await StatusOf(follower)).LastLeaderContact ?? TimeSpan.Zero;
                longest = silence > longest ? silence : longest;
            }

            await Task.Delay(5, CancellationToken.None);
        }

        return longest;
    }

    private sealed record Write(int Commands);

    private sealed record Written(int Refused);

    private sealed class Counter : ReceiveActor
    {
        public Counter(ConcurrentDictionary<Type, int> responseCounts) =>
            ReceiveAny(response => responseCounts.AddOrUpdate(response.GetType(), 1, static (_, count) => count + 1));
    }

    /// <summary>Sends commands one at a time, and retries each until it is applied.</summary>
    private sealed class Writer : ReceiveActor, IWithTimers
    {
        private readonly IActorRef _raft;
        private IActorRef _requester = ActorRefs.Nobody;
        private int _remaining;
        private int _refused;

        public Writer(IActorRef raft)
        {
            _raft = raft;
            Receive<Write>(write =>
            {
                (_requester, _remaining) = (Sender, write.Commands);
                Next();
            });
            Receive<Applied>(_ =>
            {
                _remaining--;
                Next();
            });
            Receive<RaftFailure>(failure =>
            {
                _refused++;
                Timers.StartSingleTimer("again", "again", (failure as Overloaded)?.RetryAfter ?? TimeSpan.FromMilliseconds(50));
            });
            Receive<string>(_ => Next());
        }

        public ITimerScheduler Timers { get; set; } = null!;

        private void Next()
        {
            if (_remaining > 0)
            {
                _raft.Tell(new Apply(new byte[1024]));
            }
            else
            {
                _requester.Tell(new Written(_refused));
            }
        }
    }
}
