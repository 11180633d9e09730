using Akka.Event;
using Raft.Actors.Client;
using Raft.TestKit.Groups;
using Raft.TestKit.Network;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Tests.Infrastructure;

/// <summary>A group in virtual time, with each server at a site of its own, and the library's real client actors.</summary>
internal sealed class Sites
{
    private int _clients;

    public Sites(int servers, TimeSpan roundTrip, Func<RaftSettings, RaftSettings>? configure = null)
    {
        World = SimulatedClients.CreateWorld(1);
        World.Logged = (_, entry) =>
        {
            Assert.False(entry is Error { Cause: not null }, entry.ToString());
            Log.Add(entry.Message.ToString()!);
        };
        var plan = new GroupPlan
        {
            Servers = servers,

            // One delay for all messages keeps them in order, as TCP does.
            Network = new NetworkFaults { MinDelay = LocalDelay, MaxDelay = LocalDelay },
            Configure = (_, start) => start with
            {
                Settings = AllowLargeCommands(configure?.Invoke(start.Settings) ?? start.Settings),
            },
        };
        Group = new SimulatedGroup(World, plan, static _ => new Shelf());
        foreach (var from in Group.Servers)
        {
            Group.Servers.ForEach(to => Network.Delay(from.Id, to.Id, roundTrip / 2));
        }

        RunUntil(() => Group.HasConverged, seconds: 20);
        Run(seconds: 3);
    }

    public SimulatedWorld World { get; }

    public SimulatedGroup Group { get; }

    public SimulatedNetwork Network => Group.Network;

    public SimulatedServer Leader => Group.Leader!;

    public ImmutableArray<SimulatedServer> Followers => [.. Group.Servers.Where(server => server != Leader)];

    public List<string> Log { get; } = [];

    private static TimeSpan LocalDelay => TimeSpan.FromMicroseconds(50);

    public void Run(double seconds) => World.RunUntil(World.Elapsed + TimeSpan.FromSeconds(seconds));

    /// <summary>Runs until a condition holds, and returns how long that took.</summary>
    public TimeSpan RunUntil(Func<bool> condition, double seconds)
    {
        var start = World.Elapsed;
        World.RunUntil(start + TimeSpan.FromSeconds(seconds), condition);
        Assert.True(condition(), $"the condition does not hold after {seconds} s; {Group.Describe()}; {Log.LastOrDefault()}");
        return World.Elapsed - start;
    }

    /// <summary>Returns a way to send requests to a server, from its own site.</summary>
    public Caller At(SimulatedServer server) => (request, onResponse) => Group.Ask(server, request, onResponse);

    /// <summary>Starts a client actor with default settings, whose messages to some servers vanish.</summary>
    public Caller StartClient(Func<SimulatedServer, bool> reaches)
    {
        var incarnation = new Incarnation($"client-{++_clients}", 1, TimeSpan.Zero);
        World.Register(incarnation);
        var settings = new RaftClientSettings { Group = "test", Contacts = [.. Group.Servers.Select(static one => one.Address)] };
        var client = World.System.ActorOf(RaftClientActor.Props(settings, Connect, _clients), incarnation.Name);
        return (request, onResponse) =>
            client.Tell(request, new CallbackActorRef(World, client.Path / "user", (response, _) => onResponse(response)));

        IActorRef Connect(string address)
        {
            var server = Group.Servers.Find(server => server.Address == address)!;
            var path = new RootActorPath(server.AkkaAddress);
            var responder = new CallbackActorRef(World, path, static (_, _) => { });
            return new CallbackActorRef(World, path, (request, asker) =>
            {
                if (reaches(server))
                {
                    Group.Ask(server, (IRaftRequest)request, response => asker?.Tell(response, responder));
                }
            });
        }
    }

    /// <summary>Sends a request, and returns its response and how long that took.</summary>
    public (object Response, TimeSpan Time) Ask(Caller caller, IRaftRequest request)
    {
        object? response = null;
        caller(request, message => response = message);
        var time = RunUntil(() => response is not null, seconds: 60);
        return (response!, time);
    }

    /// <summary>Runs callers that start at different times, with one request at a time. Returns the times.</summary>
    public List<TimeSpan> Repeat(Caller caller, Func<IRaftRequest> newRequest, int callers, double seconds)
    {
        List<TimeSpan> times = [];
        List<object> failures = [];
        var (end, running) = (World.Elapsed + TimeSpan.FromSeconds(seconds), callers);
        for (var number = 0; number < callers; number++)
        {
            World.Schedule(TimeSpan.FromMilliseconds(7 * number), null, Send);
        }

        RunUntil(() => running == 0, seconds + 60);
        Assert.Empty(failures);
        return times;

        void Send()
        {
            var start = World.Elapsed;
            running -= start < end ? 0 : 1;
            if (start < end)
            {
                caller(newRequest(), response =>
                {
                    times.Add(World.Elapsed - start);
                    failures.AddRange(response is RaftFailure ? [response] : []);
                    Send();
                });
            }
        }
    }

    private static RaftSettings AllowLargeCommands(RaftSettings settings) =>
        settings with { Admission = settings.Admission with { MaxCommandBytes = 1 << 20 } };

    /// <summary>Keeps every byte array that it is given. Any other command is counted, and a query returns the count.</summary>
    private sealed class Shelf : IStateMachine
    {
        private Saved _state = new(0, []);

        public object? Apply(in Command command)
        {
            var values = command.Value is long ? _state.Values : _state.Values.Add(command.Bytes.ToArray());
            _state = new Saved(_state.Count + 1, values);
            return _state.Count;
        }

        public object? Query(object query) => _state.Count;

        public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(_state);

        public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<Saved>(saved => _state = saved);
    }

    internal sealed record Saved(long Count, ImmutableList<byte[]> Values);
}

/// <summary>Sends a request, and passes its response to a callback.</summary>
internal delegate void Caller(IRaftRequest request, Action<object> onResponse);
