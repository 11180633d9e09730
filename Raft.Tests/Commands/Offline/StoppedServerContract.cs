using Raft.Commands.Offline;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Infrastructure.LogBuilder;
using static Raft.Tests.Commands.Offline.JournalAuditTests;

namespace Raft.Tests.Commands.Offline;

/// <summary>Test cases for the maintenance tools on a real journal, shared by all storage providers.</summary>
internal static class StoppedServerContract
{
    private static readonly TimeSpan AskTimeout = TimeSpan.FromSeconds(30);
    private static readonly ServerId N1 = new("n1");

    /// <summary>Writes a journal through the plugin, as a node does: three entries in two terms, and a vote.</summary>
    public static async Task SeedAsync(RaftStorageSettings settings, string group, params IJournalEvent[] more)
    {
        using var storage = RaftStorage.Open(settings, N1, group);
        var config = Akka.Configuration.ConfigurationFactory.ParseString("akka { loglevel = OFF, stdout-loglevel = OFF }")
            .WithFallback(RaftSettings.DefaultConfig());
        var system = ActorSystem.Create("seed", storage.Apply(BootstrapSetup.Create().WithConfig(config)));
        try
        {
            var seed = system.ActorOf(Props.Create(() => new JournalSeed($"raft/{group}/n1", RaftStorage.JournalPlugin(group))));
            ImmutableArray<IJournalEvent> events =
            [
                new HardStateChanged(1, default),
                new EntriesAppended([ConfigurationEntry(1, 1, Configuration("n1", "n2", "n3")), Entry(2, 1, bytes: 1000)]),
                new HardStateChanged(2, new ServerId("n3")),
                new EntriesAppended([Entry(3, 2)]),
                .. more,
            ];
            await seed.Ask<JournalSeed.Done>(events, AskTimeout);
        }
        finally
        {
            await system.Terminate();
        }
    }

    public static async Task AssertJournalIsReadableAsync(RaftStorageSettings settings, string group)
    {
        await SeedAsync(settings, group);
        using var server = StoppedServer.Open(settings, N1, group);
        var report = server.Read();

        Assert.Empty(report.Problems);
        Assert.Equal(
            (4L, 2L, "n3", 3L, 2L), (report.Events, report.Term, report.VotedFor.Value, report.LastIndex, report.LastTerm));
        Assert.Equal([1L, 2, 3], report.Entries.Select(static entry => entry.Index));
        Assert.Equal(1000, report.Entries[1].DataBytes);
        Assert.Equal(Configuration("n1", "n2", "n3"), report.Configuration!.Configuration);
    }

    public static async Task AssertAccessIsExclusiveAsync(RaftStorageSettings settings, string group)
    {
        await SeedAsync(settings, group);
        using (RaftStorage.Open(settings, N1, group))
        {
            var refusal = Assert.Throws<JournalInUseException>(() => StoppedServer.Open(settings, N1, group));
            Assert.Contains($"is running server n1 of group {group}", refusal.Message, StringComparison.Ordinal);
        }

        using (StoppedServer.Open(settings, N1, group))
        {
            Assert.Throws<JournalInUseException>(() => RaftStorage.Open(settings, N1, group));
        }

        RaftStorage.Open(settings, N1, group).Dispose();
    }

    public static async Task AssertRecoveryAppendsConfigurationAsync(RaftStorageSettings settings, string group)
    {
        await SeedAsync(settings, group);
        var next = Configuration("n1", "n9");
        using (var server = StoppedServer.Open(settings, N1, group))
        {
            var plan = RecoveryPlan.Create(N1, server.Read(), next);
            await server.RecoverAsync(plan, TimeProvider.System);

            // A plan is valid only for the journal that it was computed from, so applying it twice fails.
            await Assert.ThrowsAnyAsync<InvalidOperationException>(() => server.RecoverAsync(plan, TimeProvider.System));
        }

        using var reopened = StoppedServer.Open(settings, N1, group);
        var report = reopened.Read();
        Assert.Empty(report.Problems);
        Assert.Equal((6L, 4L), (report.Events, report.LastIndex));
        Assert.Equal((4L, next), (report.Configuration!.Index, report.Configuration.Configuration));
        Assert.Equal(report.Term, report.LastTerm);
        Assert.True(report.VotedFor.IsNone);
    }

    /// <summary>Runs a host command, and returns its exit code and output.</summary>
    public static async Task<(int Code, string Output, string Error)> RunAsync(
        RaftStorageSettings settings, string group, params string[] arguments)
    {
        Dictionary<string, string> environment = new(StringComparer.Ordinal)
        {
            ["Raft__ServerId"] = "n1",
            ["Raft__Group"] = group,

            // The container image sets this, also for its offline commands.
            ["Raft__Listen"] = "0.0.0.0:4053",
            ["Raft__Storage__Directory"] = settings.Directory,
            ["Raft__Storage__Provider"] = settings.Provider.ToString(),
            ["Raft__Storage__ConnectionString"] = settings.ConnectionString,
        };
        return await HostCommands.RunAsync(environment, arguments);
    }
}
