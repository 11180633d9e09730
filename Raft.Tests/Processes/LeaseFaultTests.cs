using System.Diagnostics;
using System.Globalization;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes.Members;

namespace Raft.Tests.Processes;

/// <summary>
/// Tests the Akka leases of a cluster singleton and 16 shards while processes are killed or paused and their wall clocks
/// jump.
/// </summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class LeaseFaultTests : IDisposable
{
    private const int Size = 3;
    private const int Leases = 17;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    // Long enough for Akka.Cluster to detect the failure and wait for stable-after, and for the Akka lease to expire.
    private static readonly TimeSpan Takeover = TimeSpan.FromSeconds(14);

    // Run with RAFT_TEST_SECONDS=300 after changing the lease code.
    private static readonly TimeSpan Duration = TimeSpan.FromSeconds(
        int.Parse(Environment.GetEnvironmentVariable("RAFT_TEST_SECONDS") ?? "20", CultureInfo.InvariantCulture));

    private readonly ITestOutputHelper _output;
    private readonly TemporaryDirectory _directory = new();
    private readonly FencedLedger _ledger = new();
    private readonly Random _random = new(TestSeed.Value);
    private readonly int[] _ports = HostGroup.FreePorts(2 * Size);
    private readonly FakeClock[] _clocks;
    private readonly HostProcess[] _members;

    // The number of cluster members that each process sees.
    private readonly int[] _memberCounts = new int[Size];
    private long _lastChange;
    private volatile int _lastWriter;

    public LeaseFaultTests(ITestOutputHelper output)
    {
        _output = output;
        _clocks = [.. Enumerable.Range(1, Size).Select(number => new FakeClock(_directory[$"clock-{number}"]))];
        _members = [.. _clocks.Select((clock, index) => new HostProcess(new HostOptions
        {
            Id = $"n{index + 1}",
            Assembly = "Raft.Tests.dll",
            ProgramDirectory = AppContext.BaseDirectory,
            Command = "member",
            Directory = _directory[$"{index + 1}"],
            Http = new Uri("http://127.0.0.1:1"),
            Configuration = Configuration(index + 1, formsCluster: index == 0),
            OnLine = line => OnOutputLine(index, line),
            Environment = clock.Environment,
        }))];
    }

    [ClockFact]
    public async Task No_two_processes_believe_they_hold_the_same_Akka_lease_at_the_same_time()
    {
        for (var index = 0; index < Size; index++)
        {
            _clocks[index].Set(TimeSpan.Zero);
            _members[index].Start();
            _members[index].Reconfigure(Configuration(index + 1, formsCluster: false));
        }

        await UntilAllLeasesAreHeldAsync();
        var clock = Stopwatch.StartNew();
        for (var fault = 0; clock.Elapsed < Duration; fault++)
        {
            // Wait for a complete, stable cluster. Losing two of three members at once would end the cluster, and no member
            // forms a new one. So would killing the member that holds the split brain resolver's lease, because the others
            // could not acquire it. Also, a member whose clock is set back while it is joining never joins, because Akka.NET
            // waits on the wall clock.
            var settleTime = fault > 0 ? MemberConfiguration.ReleaseAfter : TimeSpan.Zero;
            await UntilAsync(
                () => _memberCounts.All(static count => count == Size)
                    && Stopwatch.GetElapsedTime(Volatile.Read(ref _lastChange)) > settleTime,
                "The cluster is not complete");
            Array.ForEach(_clocks, clock => clock.Set(TimeSpan.FromSeconds(_random.Next(-100_000_000, 100_000_000))));
            await InjectFaultAsync(fault, _lastWriter);
            Volatile.Write(ref _lastChange, Stopwatch.GetTimestamp());
        }

        await UntilAllLeasesAreHeldAsync();
        _output.WriteLine($"{_ledger.Grants} grants, {_ledger.Writes} writes, {_ledger.Refused} of them rejected");
        Assert.Empty(_ledger.Violations());
    }

    public void Dispose()
    {
        foreach (var member in _members)
        {
            var logLines = member.Output.Split('\n').Where(static line => !line.StartsWith("write ", StringComparison.Ordinal));
            _output.WriteLine($"{member.Id}:\n{string.Join('\n', logLines)}\n{member.Error}");
            Kill(member);
            member.Dispose();
        }

        _directory.Dispose();
    }

    private void OnOutputLine(int index, string line)
    {
        if (_ledger.TryRecord(line))
        {
            _lastWriter = index;
        }
        else if (line.Split(' ') is ["members", var count])
        {
            _memberCounts[index] = int.Parse(count, CultureInfo.InvariantCulture);
            Volatile.Write(ref _lastChange, Stopwatch.GetTimestamp());
        }
    }

    private async Task InjectFaultAsync(int fault, int index)
    {
        var member = _members[index];
        if (fault % 2 == 1)
        {
            _output.WriteLine($"kill -9 {member.Id}");
            Kill(member);
            _memberCounts[index] = 0;
            member.Start();
            return;
        }

        // Pause the member either until others take over its work, or for a random time after which it may or may not still
        // hold its leases.
        var pause = fault % 4 == 0 ? Takeover : TimeSpan.FromSeconds(_random.Next(2, 9));
        _output.WriteLine($"pausing {member.Id} for {pause}");
        member.Send(Signal.Stop);
        await Task.Delay(pause);
        member.Send(Signal.Continue);
    }

    private static void Kill(HostProcess member)
    {
        if (member.IsRunning)
        {
            member.Kill();
            FakeClock.Clean(member.ProcessId);
        }
    }

    private Task UntilAllLeasesAreHeldAsync()
    {
        var start = Stopwatch.GetTimestamp();
        return UntilAsync(() => _ledger.CountSince(start) == Leases, "Not every lease has an active holder");
    }

    private Task UntilAsync(Func<bool> condition, string problem) => Poll.UntilAsync(
        () =>
        {
            Assert.Empty(_ledger.Violations());
            return condition();
        },
        Timeout,
        problem);

    private string Configuration(int number, bool formsCluster) => new MemberConfiguration
    {
        Number = number,
        Size = Size,
        Server = of => $"127.0.0.1:{_ports[of - 1]}",
        App = of => $"127.0.0.1:{_ports[Size + of - 1]}",
        FormsCluster = formsCluster,
        StableAfter = TimeSpan.FromSeconds(2),
        RunsWorkload = true,
    }.ToString();
}
