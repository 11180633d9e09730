using Raft.Benchmarks.Load;
using Raft.Benchmarks.Peers;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Compare;

/// <summary>Creates the sides that the command line names, as <c>KIND</c> or <c>KIND@EXECUTABLE</c>.</summary>
/// <param name="hocon">Additional settings for every RaftAkka server.</param>
internal sealed class SideCatalog(string hocon) : IDisposable
{
    public const string Usage = """
        client, follower: RaftClient in the leader's or a follower's process; tls, sqlite, five: variants of client
        standard-akka: client with hocon/standard-akka.conf
        records: RaftClient sends records to a typed state machine; dotnext-records: DotNext with the same JSON
        actors: actors that send to the node; json, hyperion: the same with records as commands
        group: one group of AddRaft
        archived: group, with its log archived to a folder
        slow-group: group, with 5 ms per fsync (needs cc)
        dotnext, kommander: other libraries
        """;

    private const int Servers = 3;

    private readonly Lazy<SlowSync> _slowDisk = new();

    /// <exception cref="UsageException">The kind is unknown.</exception>
    public Side Parse(string text)
    {
        var (kind, executable) = text.Split('@', 2) is [var before, var after] ? (before, after) : (text, null);
        var name = executable is null ? kind : $"{kind}@{Path.GetFileName(executable)}";
        return kind switch
        {
            "client" => Client(string.Empty),
            "follower" => Client(string.Empty) with { Placement = ClientPlacement.Follower },
            "tls" => new(name, directory => new NodeGroup(directory, Servers, hocon, executable, hasTls: true))
            {
                Load = Side.ByCalls,
            },
            "sqlite" => Client("raft.storage.provider = sqlite"),
            "standard-akka" => Client(File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "standard-akka.conf"))),
            "five" => Client(string.Empty, servers: 5),
            "records" => Client(Booking.TypedSettings),
            "actors" => Side.Ours(name, Servers, hocon, executable),
            "json" or "hyperion" => Side.Ours(name, Servers, $"{Booking.SettingsFor(kind)}\n{hocon}", executable),
            "group" or "slow-group" or "archived" => Hosted(),
            "dotnext" => Side.DotNext(Servers),
            "dotnext-records" => new(name, static directory =>
                new DotNextGroup(directory, Servers, DotNextGroup.DefaultTimeouts) { SendsRecords = true }),
            "kommander" => new("Kommander", static directory => new KommanderGroup(directory, Servers)),
            _ => throw new UsageException($"--sides {text}: use some of these\n{Usage}"),
        };

        Side Client(string settings, int servers = Servers) =>
            Side.Ours(name, servers, $"{settings}\n{hocon}", executable) with { Load = Side.ByCalls };

        Side Hosted()
        {
            var disk = kind == "slow-group" ? _slowDisk.Value : null;
            return new(name, NewGroup)
            {
                Load = Side.ByCalls,
                MinLatency = disk is null ? 0 : SlowSync.Milliseconds,
            };

            HostedProcesses NewGroup(string directory) =>
                new(directory, Servers, hocon, disk, executable) { IsArchived = kind == "archived" };
        }
    }

    public void Dispose()
    {
        if (_slowDisk.IsValueCreated)
        {
            _slowDisk.Value.Dispose();
        }
    }
}
