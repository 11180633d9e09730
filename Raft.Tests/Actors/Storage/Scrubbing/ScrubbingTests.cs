using System.Threading.Channels;
using Akka.Configuration;
using Akka.Event;
using Raft.Actors.Storage.Scrubbing;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Storage.Scrubbing;

/// <summary>
/// Tests scrubbing on a single server whose real files are corrupted while it runs. It has no peer to repair them from.
/// </summary>
public sealed class ScrubbingTests : IAsyncLifetime, IDisposable
{
    private const string PassEnded = "scrubbed its snapshots";
    private const string Repaired = "repaired its storage";

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);

    private readonly TemporaryDirectory _directory = new();
    private readonly Channel<LogEvent> _log = Channel.CreateUnbounded<LogEvent>();
    private readonly List<string> _errors = [];
    private ActorSystem? _system;
    private IActorRef _raft = ActorRefs.Nobody;
    private long _count;

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => _system?.Terminate() ?? Task.CompletedTask;

    public void Dispose() => _directory.Dispose();

    // Deleting a segment would race the check for lost files, which takes the server out of its group (LostFilesTests).
    [UnixTheory(SkipReason.DamagesOpenSegment)]
    [Trait("Category", LongTest.Category)]
    [InlineData("first segment", "flip", false)]
    [InlineData("first segment", "header", false)]
    [InlineData("first segment", "truncate", true)]
    [InlineData("last segment", "flip", false)]
    [InlineData("last segment", "truncate", false)]
    [InlineData("last segment", "flip", true)]
    public Task Damaged_segment_is_replaced_and_the_server_restarts_with_all_data(string file, string damage, bool isOnDisk) =>
        AssertDamageIsRepairedAsync(file, damage, isOnDisk);

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData("flip", false)]
    [InlineData("delete", false)]
    [InlineData("truncate", true)]
    public Task Damaged_snapshot_is_replaced_and_the_server_restarts_with_all_data(string damage, bool isOnDisk) =>
        AssertDamageIsRepairedAsync("snapshot", damage, isOnDisk);

    [UnixFact(SkipReason.DamagesOpenSegment)]
    public async Task Segment_that_is_damaged_under_load_is_deleted_without_losing_a_command()
    {
        await StartAsync(isOnDisk: false);
        await AppendAsync(20);
        Damage(Files("*.seg")[^2], "flip");

        var repaired = LoggedAsync(Repaired);
        await Task.WhenAll(Enumerable.Range(0, 8).Select(async _ =>
        {
            while (!repaired.IsCompleted)
            {
                await AppendAsync(1, bytes: 10);
            }
        }));
        await repaired;

        await RestartAsync(isOnDisk: false);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Files_deleted_by_compaction_during_a_scrub_are_not_reported_as_damaged()
    {
        await StartAsync(isOnDisk: false, """
            snapshots { trailing-entries = 0, retain = 1, threshold-bytes = 200KiB }
            integrity.scrub-bytes-per-second = 256KiB
            """);

        var passes = Task.Run(async () =>
        {
            await NextPassAsync();
            await NextPassAsync();
        });
        while (!passes.IsCompleted)
        {
            await AppendAsync(1);
        }

        await passes;
        Assert.Empty(_errors);
    }

    [Fact]
    public void Scrub_budget_is_shared_and_does_not_accumulate_while_idle()
    {
        const long MiB = 1024 * 1024;
        var budget = new ScrubBudget();

        Assert.Equal(TimeSpan.FromSeconds(1), budget.Reserve(MiB, MiB, TimeSpan.FromHours(1)));
        Assert.Equal(TimeSpan.FromSeconds(3), budget.Reserve(2 * MiB, MiB, TimeSpan.FromHours(1)));
        Assert.Equal(TimeSpan.FromSeconds(1.0 / 64), budget.Reserve(11, MiB, TimeSpan.FromHours(2)));
    }

    private async Task AssertDamageIsRepairedAsync(string file, string damage, bool isOnDisk)
    {
        await StartAsync(isOnDisk, file == "snapshot" ? "snapshots { trailing-entries = 0 }" : "");
        await AppendAsync(20);
        Assert.IsType<SnapshotTaken>(await _raft.Ask<object>(new TakeSnapshot(), Timeout));
        var path = file == "snapshot" ? Files("*.chunk")[^1] : file == "first segment" ? Files("*.seg")[0] : Files("*.seg")[^1];

        Damage(path, damage);
        await LoggedAsync(Repaired);
        await NextPassAsync();

        Assert.Contains(file == "snapshot" ? "the snapshot of entry" : path, Assert.Single(_errors), StringComparison.Ordinal);
        Assert.False(File.Exists(path));
        await RestartAsync(isOnDisk);
    }

    private static void Damage(string path, string damage)
    {
        if (damage == "delete")
        {
            File.Delete(path);
            return;
        }

        using var file = new FileStream(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
        var offset = damage == "header" ? 17 : Math.Min(100, file.Length - 1);
        if (damage == "truncate")
        {
            file.SetLength(offset);
            return;
        }

        file.Position = offset;
        var before = file.ReadByte();
        file.Position = offset;
        file.WriteByte((byte)(before ^ 1));
    }

    private string[] Files(string pattern) =>
        [.. Directory.GetFiles(_directory.Path, pattern, SearchOption.AllDirectories).Order(StringComparer.Ordinal)];

    private async Task StartAsync(bool isOnDisk, string settings = "")
    {
        var config = ConfigurationFactory.ParseString($$"""
            raft {
              group = g, server-id = n1, servers = [ { id = n1, address = "akka.tcp://raft@127.0.0.1:4053" } ]
              heartbeat-timeout = 200ms, election-timeout = 200ms, leader-lease-timeout = 200ms
              storage { directory = {{HoconText.Quote(_directory.Path)}}, segment-size = 64KiB }
              integrity.scrub-interval = 20ms
              {{settings}}
            }
            akka { actor.provider = remote, loglevel = DEBUG, stdout-loglevel = OFF, loggers = [] }
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            """).WithFallback(RaftRemoting.Defaults);
        var storage = RaftStorage.Open(config);
        _system = ActorSystem.Create("raft", storage.Apply(BootstrapSetup.Create().WithConfig(config)));
        storage.ReleaseWith(_system);
        var log = _log.Writer;
        _system.EventStream.Subscribe(_system.ActorOf(Props.Create(() => new LogListener(log))), typeof(LogEvent));
        _raft = RaftExtension.Get(_system)
            .Start(RaftSettings.Create(config), () => isOnDisk ? new CounterOnDisk() : new Counter());
        for (var deadline = Task.Delay(Timeout); await _raft.Ask<object>(new Read(0L), Timeout) is not ReadResult;)
        {
            Assert.False(deadline.IsCompleted, "the server did not start");
            await NextPassAsync();
        }
    }

    private async Task RestartAsync(bool isOnDisk)
    {
        await _system!.Terminate();
        await StartAsync(isOnDisk);
        Assert.Equal(_count + 1, Assert.IsType<Applied>(await _raft.Ask<object>(new Apply(new byte[1]), Timeout)).Result);
    }

    private async Task AppendAsync(int commands, int bytes = 10_000)
    {
        for (var i = 0; i < commands; i++)
        {
            Assert.IsType<Applied>(await _raft.Ask<object>(new Apply(new byte[bytes]), Timeout));
            Interlocked.Increment(ref _count);
        }
    }

    private async Task LoggedAsync(string text)
    {
        using var deadline = new CancellationTokenSource(Timeout);
        while (!RecordLogEvent(await _log.Reader.ReadAsync(deadline.Token)).Contains(text, StringComparison.Ordinal))
        {
        }
    }

    /// <summary>Waits for a complete scrub pass that starts after the call.</summary>
    private async Task NextPassAsync()
    {
        while (_log.Reader.TryRead(out var earlier))
        {
            RecordLogEvent(earlier);
        }

        await LoggedAsync(PassEnded);
        await LoggedAsync(PassEnded);
    }

    private string RecordLogEvent(LogEvent logged)
    {
        var text = $"{logged.Message}";
        if (logged is Error || text.Contains("failed to scrub", StringComparison.Ordinal))
        {
            _errors.Add(text);
        }

        return text;
    }

    private sealed class LogListener : ReceiveActor
    {
        public LogListener(ChannelWriter<LogEvent> log) => Receive<LogEvent>(log.TryWrite);
    }

    private class Counter : IStateMachine
    {
        protected long Count { get; set; }

        public object? Apply(in Command command) => ++Count;

        public object? Query(object query) => Count;

        public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(Count);

        public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<long>(count => Count = count);
    }

    private sealed class CounterOnDisk : Counter, IDurableStateMachine
    {
        private string _path = string.Empty;

        public ReadOnlyMemory<byte> Open(string directory)
        {
            _path = Path.Combine(directory, "count");
            var stored = File.Exists(_path) ? File.ReadAllBytes(_path) : new byte[sizeof(long)];
            Count = BitConverter.ToInt64(stored);
            return stored.AsMemory(sizeof(long));
        }

        public void Commit(ReadOnlyMemory<byte> bookmark) =>
            File.WriteAllBytes(_path, [.. BitConverter.GetBytes(Count), .. bookmark.Span]);

        public void Sync()
        {
        }

        public void Dispose()
        {
        }
    }
}
