using Akka.Persistence;

namespace Raft.Tests.Infrastructure;

/// <summary>
/// The base class for scenarios from the Raft paper. Servers start with the logs shown in a figure, and a probe replaces any
/// server whose messages the test must script.
/// </summary>
public abstract class ScenarioTest(ITestOutputHelper output) : GroupTest(output)
{
    private static readonly TimeSpan Never = TimeSpan.FromMinutes(10);

    private readonly Dictionary<int, Probe> _probes = [];

    /// <summary>
    /// Starts a server whose log has the given terms. The first entry is the configuration, and the others are commands.
    /// </summary>
    private protected async Task<TestServer> StartWithLog(
        RaftSettings settings, long term, Configuration configuration, params long[] terms)
    {
        await SeedJournal(NumberOf(settings.ServerId), term, default, LogOf(configuration, terms));
        var server = StartServer(settings);
        await Eventually(async () => Assert.IsType<RaftStatus>(await Ask<object>(server, new GetStatus())));
        return server;
    }

    /// <summary>Creates a log with a configuration entry followed by commands whose text is "index/term".</summary>
    private protected static ImmutableArray<LogEntry> LogOf(Configuration configuration, params long[] terms) =>
    [
        LogBuilder.ConfigurationEntry(1, terms[0], configuration),
        .. terms.Skip(1).Select(static (term, offset) => LogBuilder.Entry(offset + 2, term, $"{offset + 2}/{term}")),
    ];

    /// <summary>Returns settings with which a server never starts an election.</summary>
    private protected static RaftSettings WithoutElections(RaftSettings settings) =>
        settings with { HeartbeatTimeout = Never, ElectionTimeout = Never };

    /// <summary>
    /// Returns settings with which a server starts an election soon but never times out as candidate or leader, so only the
    /// test's probes drive the scenario.
    /// </summary>
    private protected static RaftSettings WithoutStepDown(RaftSettings settings) => settings with
    {
        ElectionTimeout = Never,
        LeaderLeaseTimeout = Never,
        Journal = settings.Journal with { StallTimeout = Never },
        Replication = settings.Replication with { ResponseTimeout = Never },
    };

    /// <summary>
    /// Drops vote requests from all servers but one, and drops non-empty AppendEntries messages that fail the optional
    /// filter.
    /// </summary>
    private protected void OnlyCandidate(int number, Func<AppendEntries, bool>? isDelivered = null) =>
        Network.Drop(message => message switch
        {
            RequestPreVote or RequestVote => message.Header.From != Id(number),
            AppendEntries { Entries.IsEmpty: false } append => isDelivered?.Invoke(append) == false,
            _ => false,
        });

    /// <summary>Reads the terms of a stopped server's log from its journal.</summary>
    protected async Task<long[]> JournalTermsOf(int number)
    {
        var settings = SettingsOf(number, 1);
        var reader = Sys.ActorOf(Props.Create(() => new JournalReader(settings.PersistenceId, settings.Journal.Plugin)));
        var log = await AskActor<ImmutableArray<LogEntry>>(reader, JournalReader.Read.Instance);
        Sys.Stop(reader);
        return [.. log.Select(static entry => entry.Term)];
    }

    /// <summary>Waits until the durable logs of these servers are equal, and returns the terms of their entries.</summary>
    protected async Task<long[]> AwaitEqualLogs(params TestServer[] servers)
    {
        long[] terms = [];
        await Eventually(async () =>
        {
            var logs = await Task.WhenAll(servers.Select(server => JournalTermsOf(NumberOf(server.Id))));
            Assert.All(logs, log => Assert.Equal(logs[0], log));
            terms = logs[0];
        });
        return terms;
    }

    /// <summary>Attaches a probe that receives the messages sent to a server.</summary>
    protected Probe ProbeAs(int number)
    {
        if (!_probes.TryGetValue(number, out var probe))
        {
            probe = CreateTestProbe($"probe-n{number}");
            _probes.Add(number, probe);
            Network.Attach(Id(number), probe);
        }

        return probe;
    }

    /// <summary>Sends a message from a probe to a server over the test network.</summary>
    private protected void Send(Probe probe, IPeerMessage message) =>
        Network.ResolverOf(message.Header.From).Resolve(new Server(message.Header.To, string.Empty)).Tell(message, probe);

    /// <summary>Waits for the next matching message of a type, discarding all others.</summary>
    protected static Task<T> Next<T>(Probe probe, Func<T, bool>? predicate = null) =>
        probe.FishForMessageAsync(predicate ?? (static _ => true));

    /// <summary>Sends the response to the last request that a probe received.</summary>
    private protected static void Grant(Probe probe, RequestPreVote request) =>
        probe.Reply(new PreVoteResponse(ResponseHeader(request), request.Header.Term, Granted: true));

    /// <inheritdoc cref="Grant(Probe, RequestPreVote)" />
    private protected static void Grant(Probe probe, RequestVote request) =>
        probe.Reply(new VoteResponse(ResponseHeader(request), Granted: true));

    /// <inheritdoc cref="Grant(Probe, RequestPreVote)" />
    private protected static void Accept(Probe probe, AppendEntries append) => probe.Reply(new AppendEntriesResponse(
        ResponseHeader(append), append.Sequence, true, append.PrevLogIndex + append.Entries.Length, 0, 0));

    /// <inheritdoc cref="Grant(Probe, RequestPreVote)" />
    private protected static void Reject(
        Probe probe, AppendEntries append, long lastLogIndex) => probe.Reply(new AppendEntriesResponse(
        ResponseHeader(append), append.Sequence, false, 0, ConflictTerm: 0, ConflictIndex: lastLogIndex + 1));

    /// <summary>Elects a server with a probe's votes, and returns the first AppendEntries that the probe receives.</summary>
    private protected static async Task<AppendEntries> Elect(Probe voter)
    {
        Grant(voter, await Next<RequestPreVote>(voter));
        Grant(voter, await Next<RequestVote>(voter));
        return await Next<AppendEntries>(voter);
    }

    private static PeerHeader ResponseHeader(IPeerMessage message) =>
        message.Header with { From = message.Header.To, To = message.Header.From };

    /// <summary>Replays a server's journal independently of the server, in the same way as recovery.</summary>
    private sealed class JournalReader : UntypedPersistentActor
    {
        private readonly List<LogEntry> _log = [];

        public JournalReader(string persistenceId, string journalPluginId)
        {
            PersistenceId = persistenceId;
            JournalPluginId = journalPluginId;
        }

        public override string PersistenceId { get; }

        public override Recovery Recovery => new(SnapshotSelectionCriteria.None);

        protected override void OnRecover(object message)
        {
            if (message is EntriesAppended appended)
            {
                _log.RemoveRange((int)appended.FirstIndex - 1, _log.Count - (int)appended.FirstIndex + 1);
                _log.AddRange(appended.Entries);
            }
        }

        protected override void OnCommand(object message)
        {
            if (message is Read)
            {
                Sender.Tell(_log.ToImmutableArray());
            }
        }

        public sealed record Read
        {
            public static readonly Read Instance = new();
        }
    }
}
