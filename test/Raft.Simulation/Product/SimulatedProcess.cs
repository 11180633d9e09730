using Raft.Actors.Node;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.Transport;
using Raft.Tables;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>One simulated server process of a service, which runs a real Raft node.</summary>
internal sealed class SimulatedProcess(SimulatedHosts hosts, SimulatedServer server)
{
    private TimeSpan _clockOffset;

    public ServerId Id => server.Id;

    public string Address => server.Address;

    public bool IsUp => server.IsUp;

    /// <summary>Whether the disk is down to its reserve.</summary>
    public bool IsDiskFull { get; set; }

    /// <summary>The current incarnation; null while the process is down.</summary>
    public Incarnation? Running => server.IsUp ? server.Incarnation : null;

    public void StartProcess()
    {
        if (IsUp)
        {
            return;
        }

        // The name seeds the node's random numbers, so another one would turn every recorded seed into a different run.
        var incarnation = new Incarnation($"{hosts.Prefix}{Id}-p0-{++server.IncarnationCount}", 1, _clockOffset);
        var settings = new RaftSettings
        {
            Group = hosts.Name,
            ServerId = Id,
            InitialConfiguration = hosts.InitialConfiguration.Contains(Id) ? hosts.InitialConfiguration : Configuration.Empty,
            Snapshots = hosts.Plan.Snapshots,
        };
        var reserve = settings.Admission.DiskReserve;
        hosts.Watch(incarnation, server);
        var environment = hosts.Configure(server, new RaftEnvironment(
            settings,
            hosts.Network.ResolverOf(server, incarnation),
            static () => throw new InvalidOperationException("the service has supplied no state machine"),
            RaftSerialization.CodecOf(hosts.World.System),
            SeededRandom.Stream(hosts.World.Seed, incarnation.Name).Next(int.MaxValue))
        {
            Remoting = Remoting.Of(hosts.World.System),
            Layer = new TypedLayer(),
            MeasureDisk = () => (IsDiskFull ? reserve / 2 : 10 * reserve, 20 * reserve),
        });
        server.StateMachine = null;
        server.Start(
            hosts.World, incarnation, environment with { StateMachine = () => server.StateMachine = environment.StateMachine() });
        hosts.Started(server);
    }

    public void Kill()
    {
        if (IsUp)
        {
            server.Crash(hosts.World);
        }
    }

    public void LoseDisk()
    {
        Kill();
        hosts.MountEmptyDisk(server);
    }

    public void Pause(TimeSpan time) => Running?.PausedUntil = hosts.World.Now + time.Ticks;

    /// <summary>Steps the wall clock, which keeps its offset across restarts.</summary>
    public void StepClock(TimeSpan by)
    {
        _clockOffset += by;
        Running?.ClockOffset = _clockOffset;
    }
}
