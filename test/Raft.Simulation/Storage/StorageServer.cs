using System.Diagnostics.CodeAnalysis;
using Akka.Configuration;
using Akka.Persistence;
using Raft.Actors.Storage.Chunks;
using Raft.Actors.Storage.Segments;
using Raft.TestKit.Network;
using Raft.TestKit.World;

namespace Raft.Simulation.Storage;

/// <summary>A broken guarantee of the storage code. It ends the run.</summary>
internal sealed class StorageViolationException(string message) : Exception(message)
{
    public static void Require([DoesNotReturnIf(false)] bool condition, string violation)
    {
        if (!condition)
        {
            throw new StorageViolationException(violation);
        }
    }
}

/// <summary>The real journal and snapshot store plugins of one server, on a simulated file system.</summary>
internal sealed class StorageServer
{
    public const string PersistenceId = "raft/g/n1";

    // Long enough for a plugin to start and to handle a request.
    private static readonly TimeSpan ResponseTime = TimeSpan.FromMilliseconds(1);

    private readonly SimulatedWorld _world;
    private readonly Config _journalConfig;
    private readonly Config _storeConfig;
    private readonly List<object> _responses = [];
    private Incarnation? _incarnation;
    private int _starts;

    public StorageServer(SimulatedWorld world)
    {
        _world = world;
        Random = SeededRandom.Stream(world.Seed, "storage");
        FileSystem = new SimulatedFileSystem(SeededRandom.Stream(world.Seed, "file system"));
        FileSystem.CreateDirectory(Directory);
        FileSystem.WriteBack();
        using var chunks = new ChunkFiles(FileSystem, Directory, PersistenceId);
        using var segments = new SegmentFiles(Directory, PersistenceId, segmentSize: Random.Pick(600, 3000, 20_000, 1 << 20));
        _journalConfig = ConfigurationFactory.ParseString(segments.SetUp("journal", sharesThreads: true));
        _storeConfig = ConfigurationFactory.ParseString(chunks.SetUp("snapshots", sharesThreads: true));
        Client = new CallbackActorRef(
            world, new RootActorPath(Address.AllSystems) / "client", (response, _) => _responses.Add(response));
    }

    public static string Directory { get; } = Path.GetFullPath("/simulated/n1");

    public SeededRandom Random { get; }

    public SimulatedFileSystem FileSystem { get; }

    /// <summary>How often each fault and each rare state occurred.</summary>
    public Dictionary<string, int> Counts { get; } = [];

    /// <summary>The recipient of the plugins' responses.</summary>
    public IActorRef Client { get; }

    public IActorRef Journal { get; private set; } = ActorRefs.Nobody;

    public IActorRef Store { get; private set; } = ActorRefs.Nobody;

    public bool IsUp => _incarnation is not null;

    public void Start()
    {
        using var chunks = new ChunkFiles(FileSystem, Directory, PersistenceId);
        chunks.PrepareForWriting();
        _incarnation = new Incarnation($"n1.{++_starts}", 1, TimeSpan.Zero);
        Journal = _world.Spawn(_incarnation, Props.Create<SegmentJournal>(FileSystem, _journalConfig), "journal");
        Store = _world.Spawn(_incarnation, Props.Create<ChunkStore>(FileSystem, _storeConfig), "snapshots");
    }

    public void Kill()
    {
        if (_incarnation is not null)
        {
            _world.End(_incarnation);
            _incarnation = null;
        }
    }

    public void Shutdown()
    {
        Send(Journal, PoisonPill.Instance);
        Kill();
    }

    /// <summary>Lets time pass.</summary>
    /// <exception cref="InjectedIOException">The process crashed meanwhile.</exception>
    public void Wait(TimeSpan duration)
    {
        _world.RunUntil(_world.Elapsed + duration);
        if (FileSystem.IsCrashed)
        {
            throw new InjectedIOException();
        }
    }

    /// <summary>Sends a request to a plugin, and returns all its responses.</summary>
    /// <exception cref="InjectedIOException">The process crashed.</exception>
    public List<object> Send(IActorRef plugin, object request)
    {
        _responses.Clear();
        plugin.Tell(request, Client);
        Wait(ResponseTime);
        return [.. _responses];
    }

    /// <summary>Sends a request that only an injected fault may fail, and returns its first response.</summary>
    /// <exception cref="InjectedIOException">The request failed, or the process crashed.</exception>
    public T Ask<T>(IActorRef plugin, object request) => Expect<T>(Send(plugin, request).FirstOrDefault());

    /// <summary>Casts a response. If it reports a failure instead, throws the cause.</summary>
    public static T Expect<T>(object? response) => response switch
    {
        T expected => expected,
        WriteMessagesFailed failed => throw failed.Cause,
        ReplayMessagesFailure failed => throw failed.Cause,
        DeleteMessagesFailure failed => throw failed.Cause,
        SaveSnapshotFailure failed => throw failed.Cause,
        LoadSnapshotFailed failed => throw failed.Cause,
        DeleteSnapshotFailure failed => throw failed.Cause,
        JournalNotQuarantined { Reason: InjectedIOException.Text } => throw new InjectedIOException(),
        _ => throw new StorageViolationException($"expected {typeof(T).Name}, but the response was {response ?? "missing"}"),
    };

    public byte[] Serialize(object message) => _world.System.Serialization.Serialize(message);

    public byte[] DrawBytes(int length)
    {
        var bytes = new byte[length];
        for (var i = 0; i < length; i++)
        {
            bytes[i] = (byte)Random.NextBits();
        }

        return bytes;
    }

    public void Count(string name, string details = "")
    {
        Record($"{name} {details}");
        Counts[name] = Counts.GetValueOrDefault(name) + 1;
    }

    public void Record(string description) => _world.RecordEvent(_incarnation ?? _world.Outside, description);
}
