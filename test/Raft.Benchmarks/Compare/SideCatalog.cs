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
        tell, tell-apply: actors send records to a client's actor, in a plain Apply or by TellApply; in JSON and in the
          leader's process, unless the name goes on with -hyperion, and then with -follower or -client-only; tells: all twelve
        group: one group of AddRaft
        archived: group, with its log archived to a folder
        slow-group: group, with 5 ms per fsync (needs cc)
        dotnext, kommander: other libraries
        """;

    private const int Servers = 3;

    private static readonly string[] OtherKinds =
    [
        "client", "follower", "tls", "sqlite", "standard-akka", "five", "records", "actors", "json", "hyperion", "group",
        "slow-group", "archived", "dotnext", "dotnext-records", "kommander",
    ];

    private static readonly Dictionary<string, (string Load, string Format, ClientPlacement Placement)> Tells = (
        from format in (string[])["json", "hyperion"]
        from placement in Enum.GetValues<ClientPlacement>()
        from load in (string[])[BookingActors.ByTell, BookingActors.ByTellApply]
        select KeyValuePair.Create(NameOf(load, format, placement), (load, format, placement))).ToDictionary();

    private readonly Lazy<SlowSync> _slowDisk = new();

    public static IEnumerable<string> Kinds => OtherKinds.Concat(Tells.Keys);

    /// <summary>Parses a comma-separated list of sides.</summary>
    /// <exception cref="UsageException">A kind is unknown.</exception>
    public Side[] ParseAll(string list) =>
        [.. list.Split(',').SelectMany(static text => text == "tells" ? [.. Tells.Keys] : new[] { text }).Select(Parse)];

    /// <exception cref="UsageException">The kind is unknown.</exception>
    public Side Parse(string text)
    {
        var (kind, executable) = text.Split('@', 2) is [var before, var after] ? (before, after) : (text, null);
        var name = executable is null ? kind : $"{kind}@{Path.GetFileName(executable)}";
        return kind switch
        {
            // A kind must be listed, so that the check of all sides runs it.
            _ when !Kinds.Contains(kind) => throw new UsageException($"--sides {text}: use some of these\n{Usage}"),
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
            _ => Tell(),
        };

        Side Tell()
        {
            var (load, format, placement) = Tells[kind];
            var settings = $"{Booking.TypedSettingsFor(format)}\n{hocon}";
            return new(name, directory => new NodeGroup(directory, Servers, settings, executable, hasClient: true))
            {
                Load = load,
                Placement = placement,
                SharedGroup = $"{format}@{executable}",
            };
        }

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

    private static string NameOf(string load, string format, ClientPlacement placement) =>
        load + (format == "json" ? string.Empty : $"-{format}") + placement switch
        {
            ClientPlacement.Leader => string.Empty,
            ClientPlacement.Follower => "-follower",
            _ => "-client-only",
        };
}
