using System.Collections.Concurrent;
using Akka.Event;
using Akka.Hosting.Logging;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.XmlEncryption;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Raft.Actors.Common.Logging;
using Raft.Hosting;
using Raft.Hosting.Dictionaries;
using Raft.Tests.AspNetCore;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;
using LogLevel = Microsoft.Extensions.Logging.LogLevel;

namespace Raft.Tests.Hosting.Logging;

/// <summary>Tests what an ordinary start and stop write to Microsoft.Extensions.Logging.</summary>
public sealed class QuietStartTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();
    private readonly ConcurrentQueue<Entry> _entries = [];

    public void Dispose() => _directory.Dispose();

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Development_server_logs_structured_events_and_no_warning()
    {
        var builder = TestApplication.CreateBuilder("Development", $"Storage:Directory={_directory.Path}");
        builder.Services.AddSingleton<ILoggerFactory>(new Recorder(_entries)).AddRaft(static raft => raft.AddLocks());
        await using var app = builder.Build();

        await app.StartAsync();
        await Poll.UntilAsync(() => _entries.Any(static entry => entry.Text.Contains("became the leader")));
        await app.StopAsync();

        var elected = _entries.First(static entry => entry.Text.Contains("became the leader"));
        Assert.Equal(("Raft.Node", 1000), (elected.Category, elected.Id));
        Assert.StartsWith("raft/locks/local became the leader", elected.Text, StringComparison.Ordinal);
        Assert.Contains(new("Server", "raft/locks/local"), elected.Fields!);
        Assert.Equal(elected.Text, $"{elected.Fields}");
        Assert.DoesNotContain(_entries, static entry => entry.Level >= LogLevel.Warning && entry.IsFromServers);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Server_does_not_warn_at_once_about_a_peer_that_has_not_started()
    {
        var servers = $"Servers=n1@127.0.0.1:{HostGroup.FreePorts(1)[0]},n2@127.0.0.1:1";
        await using var runtime = RaftRuntime.Start(
            static raft => raft.AddLocks(),
            RaftConfigurationTests.Of("ServerId=n1", servers, $"Storage:Directory={_directory.Path}"),
            new Recorder(_entries));
        using var inbox = Inbox.Create(runtime.ActorSystem);
        runtime.ActorSystem.EventStream.Subscribe(inbox.Receiver, typeof(Warning));

        // Once the second warning is published, the first is in the logger's mailbox.
        await inbox.ReceiveAsync(TimeSpan.FromMinutes(1));
        await inbox.ReceiveAsync(TimeSpan.FromMinutes(1));
        runtime.ActorSystem.Log.Info("the end");
        await Poll.UntilAsync(() => _entries.Any(static entry => entry.Text.EndsWith("the end", StringComparison.Ordinal)));

        Assert.DoesNotContain(_entries, static entry => entry.Level >= LogLevel.Warning);
        Assert.Contains(_entries, static entry => entry.Text.Contains("failed to reach"));
    }

    [Fact]
    public void Absence_is_reported_once_it_lasts_and_the_next_one_starts_anew()
    {
        var filter = new BriefAbsenceFilter();
        (string Address, int Second)[] failures = [("a", 0), ("a", 15), ("a", 29), ("a", 30), ("b", 31), ("a", 45), ("a", 100)];

        var reported = failures.Where(one => !filter.IsBrief(one.Address, DateTime.UnixEpoch.AddSeconds(one.Second))).ToList();

        Assert.Equal([("a", 30), ("a", 45)], reported);
    }

    [Fact]
    public void Peer_that_keeps_crashing_is_reported_until_it_has_run_for_a_while()
    {
        var filter = new BriefAbsenceFilter();
        int[] minutes = [0, 1, 2, 3, 4, 15];

        var reported = minutes.Where(minute => !filter.IsBrief("a", DateTime.UnixEpoch.AddMinutes(minute))).ToList();

        Assert.Equal([3, 4], reported);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Host_that_is_disposed_before_it_has_started_does_not_blame_a_dictionary()
    {
        var builder = TestApplication.CreateBuilder("Development", $"Storage:Directory={_directory.Path}");
        var isDisposing = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        builder.Services.AddSingleton<ILoggerFactory>(new Recorder(_entries)).AddSingleton<DisposalHook>()
            .AddRaft(static raft => raft.AddDictionary<string, string>("keys"))
            .AddDictionaryFollower("keys", RaftDictionaryExtensions.DefaultGroup, delaysStart: false, async (provider, _, _) =>
            {
                await isDisposing.Task;
                provider.GetRequiredService<RaftRuntime>();
            });
        var app = builder.Build();
        var watch = app.Services.GetServices<IHostedService>().OfType<DictionaryWatchService>().Single();
        await watch.StartingAsync(CancellationToken.None);

        // The container disposes of its newest service first.
        app.Services.GetRequiredService<DisposalHook>().RunAsync = () =>
        {
            isDisposing.SetResult();
            return Poll.UntilAsync(() => watch.ExecuteTask!.IsCompleted || _entries.Any(IsError));
        };
        await app.DisposeAsync();

        Assert.DoesNotContain(_entries, IsError);
        Assert.True(watch.ExecuteTask!.IsCompletedSuccessfully);

        static bool IsError(Entry entry) => entry.Level >= LogLevel.Error;
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Stop_during_the_start_ends_the_wait_for_data_protection_keys()
    {
        var servers = $"Servers=n1@127.0.0.1:{HostGroup.FreePorts(1)[0]},n2@127.0.0.1:1";
        var builder = TestApplication.CreateBuilder("Production", "ServerId=n1", servers, $"Storage:Directory={_directory.Path}");
        builder.Services.AddDataProtection().PersistKeysToRaft()
            .AddKeyManagementOptions(static keys => keys.XmlEncryptor = new NullXmlEncryptor());
        await using var app = builder.Build();
        var keys = app.Services.GetRequiredService<IKeyManager>();

        app.Lifetime.StopApplication();

        Assert.ThrowsAny<OperationCanceledException>(keys.GetAllKeys);
    }

    /// <summary>SIGTERM cancels the start of a host, which then disposes its services without stopping them.</summary>
    [Fact]
    public async Task Host_that_is_disposed_while_a_state_machine_is_created_logs_no_error()
    {
        using var disposed = new ManualResetEventSlim();
        var creating = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        var builder = TestApplication.CreateBuilder("Development", $"Storage:Directory={_directory.Path}");
        builder.Services.AddSingleton<ILoggerFactory>(new Recorder(_entries))
            .AddRaft(static raft => raft.AddGroup<LateCounter>("late"))
            .AddSingleton<Action>(() =>
            {
                creating.TrySetResult();
                disposed.Wait();
            })
            .AddSingleton<DisposalHook>();
        await using (var app = builder.Build())
        {
            await app.StartAsync();
            await creating.Task;
            app.Services.GetRequiredService<DisposalHook>().RunAsync = () =>
            {
                disposed.Set();
                return Poll.UntilAsync(() => _entries.Any(static entry => entry.Text.Contains("disposed")));
            };
        }

        Assert.DoesNotContain(_entries, static entry => entry.Level >= LogLevel.Warning && entry.IsFromServers);
    }

    [Fact]
    public async Task Warnings_of_remoting_have_an_event_id_for_each_template()
    {
        (string Template, string Address)[] warnings = [("gated {0}", "a"), ("gated {0}", "b"), ("quarantined {0}", "a")];
        using var system = ActorSystem.Create("logs", BootstrapSetup.Create()
            .WithConfig($"akka.loggers = [\"{typeof(RateLimitingLogger).AssemblyQualifiedName}\"]")
            .And(new LoggerFactorySetup(new Recorder(_entries))));
        var remoting = Akka.Event.Logging.GetLogger(system, "remoting");

        Array.ForEach(warnings, warning => remoting.Warning(warning.Template, warning.Address));

        await Poll.UntilAsync(() => _entries.Count == warnings.Length);
        Assert.Equal([2, 1], _entries.CountBy(static entry => entry.Id).Select(static id => id.Value));
    }

    [Fact]
    public void Filter_leaves_the_format_of_other_messages_unchanged()
    {
        var error = new Error(new IOException("the cause"), "source", typeof(QuietStartTests), "failed");

        Assert.True(BriefAbsenceFilter.CreateSetup().CreateEvaluator().ShouldTryKeepMessage(error, out var line));
        Assert.Equal(error.ToString(), line);
    }

    private sealed record Entry(
        string Category, LogLevel Level, int Id, string Text, IEnumerable<KeyValuePair<string, object>>? Fields)
    {
        public bool IsFromServers => !Category.StartsWith("Microsoft", StringComparison.Ordinal);
    }

    private sealed class DisposalHook : IAsyncDisposable
    {
        public Func<Task> RunAsync { get; set; } = static () => Task.CompletedTask;

        public ValueTask DisposeAsync() => new(RunAsync());
    }

    private sealed class LateCounter : IStateMachine
    {
        private readonly BinaryCounter _counter = new();

        public LateCounter(IServiceProvider services, Action pause)
        {
            pause();
            services.GetRequiredService<ILoggerFactory>();
        }

        public object? Apply(in Command command) => _counter.Apply(command);

        public object? Query(object query) => _counter.Query(query);

        public IStateMachineSnapshot TakeSnapshot() => _counter.TakeSnapshot();

        public IStateMachineRestore BeginRestore() => _counter.BeginRestore();
    }

    private sealed class Recorder(ConcurrentQueue<Entry> entries, string category = "") : ILoggerFactory, ILogger
    {
        public ILogger CreateLogger(string categoryName) => new Recorder(entries, categoryName);

        public void AddProvider(ILoggerProvider provider) => throw new NotSupportedException();

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public bool IsEnabled(LogLevel logLevel) => true;

        public void Log<TState>(
            LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter) =>
            entries.Enqueue(new(
                category, logLevel, eventId.Id, formatter(state, exception), state as IEnumerable<KeyValuePair<string, object>>));

        public void Dispose()
        {
        }
    }
}
