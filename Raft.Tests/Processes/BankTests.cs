using System.Collections.Concurrent;
using System.Diagnostics;
using System.Text.Json;
using Akka.Persistence.Query;
using Raft.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Persistence;
using ShardedBank;

namespace Raft.Tests.Processes;

/// <summary>
/// Runs samples/bank in three processes, under load and faults. <c>RAFT_TEST_BANK_KILLS</c> sets how often a random process
/// is killed, and <c>RAFT_TEST_BANK_DAMAGES</c> how often a random file is corrupted.
/// </summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class BankTests : IDisposable
{
    private const int Accounts = 1000;
    private const string Group = "entities";

    // The log is compacted constantly, so a restarted server needs a state transfer from the leader.
    private const string ShortLog = "snapshots { interval = 1s, threshold-entries = 100, trailing-entries = 100 }";

    private const string Scrubbing = """
        integrity { scrub-interval = 1s, scrub-bytes-per-second = 64MiB, max-repairs = 100 }
        storage.segment-size = 64KiB
        """;

    private static readonly TimeSpan StepTimeout = TimeSpan.FromMinutes(3);

    private readonly ITestOutputHelper _output;
    private readonly TemporaryDirectory _directory = new();
    private readonly CancellationTokenSource _cancellation = new();
    private readonly Stopwatch _time = Stopwatch.StartNew();
    private readonly Branch[] _branches;
    private readonly HostProcess[] _processes;
    private readonly Customers _customers;

    public BankTests(ITestOutputHelper output)
    {
        _output = output;
        _branches =
        [
            .. HostGroup.FreePorts(9).Chunk(3).Select(static (at, id) => new Branch($"{id}", "127.0.0.1", at[0], at[1], at[2])),
        ];
        _processes =
        [
            .. _branches.Select(branch => new HostProcess(new HostOptions
            {
                Id = branch.Id,
                Directory = _directory[branch.Id],
                Configuration = JsonSerializer.Serialize(_branches.Prepend(branch)),
                Http = branch.Http,
                ProgramDirectory = AppContext.BaseDirectory,
                Assembly = "Raft.Tests.dll",
                Command = "bank",
            })),
        ];
        _customers = new Customers(_branches, Accounts, _cancellation.Token);
    }

    [Fact]
    [Trait("Category", ProcessGroup.Smoke)]
    public async Task Money_is_conserved_despite_kills_corrupt_files_a_lost_disk_and_a_full_outage()
    {
        var kills = int.TryParse(Environment.GetEnvironmentVariable("RAFT_TEST_BANK_KILLS"), out var wanted) ? wanted : 1;
        var random = new Random(TestSeed.Value);
        Array.ForEach(_processes, static process => process.Start());
        await using var auditor = new Application(
            $$"""
            raft.client-only = on
            raft.servers = [{{string.Join(", ", _branches.Select(ServerOf))}}]
            akka { loglevel = OFF, remote.dot-netty.tcp.hostname = 127.0.0.1 }
            """,
            "akka { actor.provider = remote, remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 } }");

        // The all-events query includes Cluster Sharding's own events, which need its serializer and those of Akka.Remote.
        auditor.System.Settings.InjectTopLevelFallback(Akka.Cluster.Sharding.ClusterSharding.DefaultConfig());
        var seen = new ConcurrentQueue<EventEnvelope>();
        var projection = auditor.Queries.AllEvents(Offset.NoOffset()).RunForeach(seen.Enqueue, auditor.System);
        await StepAsync("the accounts are open", _customers.OpenAsync());
        using var stop = new CancellationTokenSource();
        var paying = _customers.PayAsync(stop.Token);
        await StepAsync("transfers are running", MoreTransfersAsync());
        Assert.Null(projection.Exception);

        for (var round = 0; round < kills; round++)
        {
            var victim = _processes[random.Next(3)];
            victim.Kill();
            await StepAsync($"{victim.Id} was killed", MoreTransfersAsync());
        }

        var lost = random.Next(3);
        var damages = int.TryParse(Environment.GetEnvironmentVariable("RAFT_TEST_BANK_DAMAGES"), out var rounds) ? rounds : 3;
        for (var round = 0; round < damages; round++)
        {
            await DamageAsync(auditor, round, random);
        }

        var compacted = _branches.Select(branch => StatusAsync(auditor, branch, 1));
        await StepAsync("all logs are compacted", Task.WhenAll(compacted));
        var before = await StatusAsync(auditor, _branches[lost], 1);
        _processes[lost].Kill();
        Directory.Delete(_processes[lost].Options.DataDirectory, recursive: true);
        await StepAsync($"{lost} lost its disk", MoreTransfersAsync());
        await StepAsync($"{lost} is a voter again", StatusAsync(auditor, _branches[lost], before.CommitIndex));

        // After all processes are killed, every account must recover, a third of them on the server that got its state from a
        // state transfer.
        Array.ForEach(_processes, static process => process.Send(Signal.Kill));
        Array.ForEach(_processes, static process => process.Kill());
        await StepAsync("all processes were killed", MoreTransfersAsync());
        await stop.CancelAsync();
        await StepAsync("each transfer has its receipt", paying);
        var check = _customers.CheckAsync();
        await StepAsync("all statements are read", check);

        Assert.Empty((await check).Wrong);
        Assert.Equal(Accounts * Customers.FirstDeposit, (await check).Sum);

        var stored = await auditor.ToListAsync(auditor.Queries.CurrentAllEvents(Offset.NoOffset()));
        await Poll.UntilAsync(() => seen.Count >= stored.Count || projection.IsCompleted);
        Assert.Null(projection.Exception);
        Assert.Equal(Bookings(stored), Bookings(seen));
        Assert.Distinct(Bookings(stored).Select(static booking => (booking.Account, booking.Event)));
        Assert.Equal(_customers.Booked, stored.Count(static one => one.Event is Withdrawn));
        Assert.Equal(_customers.Booked + Accounts, stored.Count(static one => one.Event is Deposited));
    }

    public void Dispose()
    {
        _cancellation.Cancel();
        foreach (var process in _processes)
        {
            process.Dispose();
            var lines = (process.Output + process.Error).Split('\n');
            _output.WriteLine($"--- {process.Id} ---\n{string.Join('\n', lines.TakeLast(100))}");
        }

        _customers.Dispose();
        _cancellation.Dispose();
        _directory.Dispose();
    }

    /// <summary>
    /// The entry point of the process of one bank branch. The JSON file lists that branch first, followed by all branches.
    /// </summary>
    internal static int RunBranch(string file)
    {
        var branches = JsonSerializer.Deserialize<Branch[]>(File.ReadAllText(file))!;
        branches[0].Build(branches[1..], $"raft {{ auto-init = on\n{ShortLog}\n{Scrubbing}\n}}").Run();
        return 0;
    }

    private static string ServerOf(Branch branch) => $"{{ id = {branch.Id}, address = \"{AddressOf(branch)}\" }}";

    private static string AddressOf(Branch branch) => $"akka.tcp://raft@{branch.Host}:{branch.RaftPort}";

    private static IEnumerable<(Offset Offset, string Account, object Event)> Bookings(IEnumerable<EventEnvelope> all) => all
        .Where(static one => one.PersistenceId.StartsWith("account-", StringComparison.Ordinal))
        .Select(static one => (one.Offset, one.PersistenceId, one.Event));

    /// <summary>
    /// Waits for a test step, and meanwhile restarts any process that is not running, because Akka.Cluster may also down a
    /// member, which ends its process.
    /// </summary>
    private async Task StepAsync(string description, Task step)
    {
        _cancellation.CancelAfter(StepTimeout);
        do
        {
            foreach (var process in _processes.Where(static process => !process.IsRunning))
            {
                _output.WriteLine($"{_time.Elapsed.TotalSeconds:0} s: starting {process.Id}");
                process.Start();
            }
        }
        while (await Task.WhenAny(step, Task.Delay(200)) != step);

        _output.WriteLine($"{_time.Elapsed.TotalSeconds:0} s: {description} ({step.Status}), {_customers.Booked} transfers");
        await step;
    }

    /// <summary>Corrupts a file of the leader or of a random server, and waits until the group is healthy again.</summary>
    private async Task DamageAsync(Application auditor, int round, Random random)
    {
        var before = await AwaitHealthyAsync(auditor, "the group is healthy", mayBeDamaged: false);
        var victim = round % 2 == 0 ? int.Parse(before[0].LeaderId.Value, provider: null) : random.Next(3);
        var directory = Path.Combine(_processes[victim].Options.DataDirectory, Group, $"{victim}");
        var database = Path.Combine(directory, "state", "entities.db");
        string[] files = round % 3 != 2 ? [database] :
        [
            database + "-wal",
            .. Directory.GetFiles(directory, "journal-*").Order(StringComparer.Ordinal).SkipLast(1).TakeLast(1),
            .. Directory.GetFiles(Path.Combine(directory, "snapshots"), "*", SearchOption.AllDirectories).Order().TakeLast(1),
        ];

        // Sometimes kill the server first: the database is so small that a running server would soon overwrite most
        // corruption.
        if (round % 3 == 0)
        {
            _processes[victim].Kill();
        }

        var damage = FileDamage.Inflict(files[random.Next(files.Length)], random);
        await StepAsync($"{victim} ({before[victim].Role}): {damage}", MoreTransfersAsync());
        var after = await AwaitHealthyAsync(auditor, "the group is healthy again", mayBeDamaged: true);
        _output.WriteLine($"repairs: {string.Join(", ", after.Select(static status => status.Integrity.Repairs))}");
    }

    /// <summary>
    /// Waits until a new replica consistency check finds all three replicas equal and no server reports an integrity problem.
    /// </summary>
    private async Task<RaftStatus[]> AwaitHealthyAsync(Application auditor, string description, bool mayBeDamaged)
    {
        var healthy = CheckAsync();
        await StepAsync(description, healthy);
        return await healthy;

        async Task<RaftStatus[]> CheckAsync()
        {
            var settings = new RaftClientSettings { Group = Group, Contacts = [.. _branches.Select(AddressOf)] };
            var system = RaftRuntime.Of(auditor.System).ActorSystem;
            var client = RaftClient.Start(system, settings with { Timeout = StepTimeout }, $"verify-{Guid.NewGuid():N}");
            while (true)
            {
                ConsistencyCheck check;
                try
                {
                    check = await client.VerifyReplicasAsync(cancellationToken: _cancellation.Token);
                }
                catch (RaftRequestException failure) when (mayBeDamaged && failure.Outcome == RaftOutcome.Unknown)
                {
                    // A leader that finds its damage gives up its leadership, also while it commits the start of the check.
                    _output.WriteLine(failure.Message);
                    continue;
                }

                // The check scrubs each state first, so it may find the damage before the server's own scrubber does.
                _output.WriteLine(check.Summary);
                Assert.True(
                    check.Outcome is CheckOutcome.Consistent or CheckOutcome.Inconclusive
                    || (mayBeDamaged && check.Outcome == CheckOutcome.Damaged),
                    check.Summary);
                var statuses = await Task.WhenAll(_branches.Select(branch => StatusAsync(auditor, branch, 0)));
                if (check.Replicas.All(static replica => replica.Outcome == ReplicaOutcome.Agrees)
                    && statuses.All(static status => status.Integrity.Problem is null && !status.LeaderId.IsNone))
                {
                    system.Stop(client.Actor);
                    return statuses;
                }
            }
        }
    }

    // Waits for 400 more transfers. That many succeed only once Cluster Sharding has reallocated all shards.
    private async Task MoreTransfersAsync()
    {
        for (var target = _customers.Booked + 400; _customers.Booked < target;)
        {
            await Task.Delay(50, _cancellation.Token);
        }
    }

    /// <summary>Waits until a server is a voter and its log is compacted past an index.</summary>
    private async Task<RaftStatus> StatusAsync(Application auditor, Branch branch, long index)
    {
        var system = (ExtendedActorSystem)RaftRuntime.Of(auditor.System).ActorSystem;
        var server = system.Provider.ResolveActorRef($"{AddressOf(branch)}/user/raft-{Group}");
        while (true)
        {
            var response = await Task.WhenAny(server.Ask(new GetStatus(), TimeSpan.FromSeconds(1)));
            if (response.IsCompletedSuccessfully && await response is RaftStatus { NotServing: null } status
                && status.FirstLogIndex > index && status.Configuration.Find(status.ServerId)?.Suffrage == Suffrage.Voter)
            {
                return status;
            }

            await Task.Delay(100, _cancellation.Token);
        }
    }
}
