using System.Threading.Channels;
using Akka.Configuration;
using LinqToDB;
using LinqToDB.Data;
using Raft.Tests.Sql;

namespace Raft.Tests.Actors.Storage;

/// <summary>An actor system with its storage, as in one server process.</summary>
internal sealed class StorageHarness : IAsyncDisposable
{
    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    private readonly Channel<Exception> _failures = Channel.CreateUnbounded<Exception>();

    private StorageHarness(RaftStorage storage, ActorSystem system)
    {
        Storage = storage;
        System = system;
    }

    public RaftStorage Storage { get; }

    public ActorSystem System { get; }

    public static StorageHarness Start(RaftStorageSettings settings, params string[] groups)
    {
        var storage = RaftStorage.Open(settings, new ServerId("n1"), groups);
        var config = ConfigurationFactory.ParseString("""
            akka { loglevel = OFF, stdout-loglevel = OFF, log-dead-letters = off }
            akka.actor.serializers.note = "Raft.Tests.Actors.Storage.NoteSerializer, Raft.Tests"
            akka.actor.serialization-bindings { "Raft.Tests.Actors.Storage.Note, Raft.Tests" = note }
            """);
        return new StorageHarness(
            storage, ActorSystem.Create("storage", storage.Apply(BootstrapSetup.Create().WithConfig(config))));
    }

    public IActorRef Probe(string group) =>
        System.ActorOf(Props.Create(() => new JournalProbe(group, "n1", error => _failures.Writer.TryWrite(error))));

    public static Task<long> Write(IActorRef probe, params ImmutableArray<object> events) =>
        probe.Ask<long>(new JournalProbe.Write(events), Limit);

    public static Task<long> Delete(IActorRef probe, long to) => probe.Ask<long>(new JournalProbe.Delete(to), Limit);

    public static Task<long> Snapshot(IActorRef probe, object state) => probe.Ask<long>(new JournalProbe.Snapshot(state), Limit);

    public static Task<ImmutableArray<object>> Read(IActorRef probe) =>
        probe.Ask<ImmutableArray<object>>(new JournalProbe.Read(), Limit);

    public DataOptions Options(string plugin) => StorageSchema.Options(Storage, plugin);

    /// <summary>Waits for the next failure that a probe reports.</summary>
    public async Task<Exception> Failure()
    {
        using var limit = new CancellationTokenSource(Limit);
        return await _failures.Reader.ReadAsync(limit.Token);
    }

    /// <summary>Runs SQL directly against a group's journal, bypassing the plugin.</summary>
    public int Tamper(string group, string sql)
    {
        using var connection = new DataConnection(Options(RaftStorage.JournalPlugin(group)));
        return connection.Execute(sql);
    }

    public T Query<T>(string plugin, string sql)
    {
        using var connection = new DataConnection(Options(plugin));
        return connection.Execute<T>(sql);
    }

    public async ValueTask DisposeAsync()
    {
        await System.Terminate();
        Storage.Dispose();
    }
}
