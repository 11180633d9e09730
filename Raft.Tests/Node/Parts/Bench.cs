using Raft.Actors.Applying;
using Raft.Actors.Integrity;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Identity;
using Raft.Actors.Node.Machine;
using Raft.Actors.Node.Snapshotting;
using Raft.Actors.Node.State;
using Raft.Actors.Serialization;
using Raft.Actors.Settings;
using Raft.Actors.Snapshots;
using Raft.Actors.Telemetry;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Node.Parts;

/// <summary>
/// The state of server n1 and the node components that the others depend on, without actors. The test plays the clock, the
/// journal and the node.
/// </summary>
internal sealed class Bench
{
    private long _sequenceNr;

    /// <param name="settings">HOCON settings, relative to <c>raft</c>.</param>
    /// <param name="isEmpty">If false, the server is in term 2 of a group of three, and has the group's first entry.</param>
    public Bench(string settings = "", bool isEmpty = false)
    {
        var read = RaftSettings.Create($"raft {{ group = g, server-id = n1, snapshots.plugin = store\n{settings} }}");
        var codec = new PayloadCodec([]);
        State = new NodeState(read, new ServerMetrics("g", Server1), () => Now, new Random(1)) { Role = RaftRole.Follower };
        Outbox = new ListOutbox(State);
        Observing = new Observing(State, Outbox);
        var integrity = new ReplicaIntegrity(State, Outbox, IntegrityHistory.Empty);
        Machine = new MachineState(State, Outbox, new VersionSupport(State, codec.AbilitiesOf("test")), integrity, codec);
        Founding = new GroupFounding(State, Outbox);
        Serving = new Serving(State, Founding, Machine);
        Kept = new KeptSnapshots(State, Outbox);
        Snapshots = new LocalSnapshots(State, Outbox, Machine, Kept, Observing);
        Compaction = new Compaction(State, Outbox, Kept, Machine);
        Machine.Start(Outbox.Address("machine"));
        Kept.Start(Outbox.Address("store"));
        if (!isEmpty)
        {
            State.Identity.Recover(JournalOf(Server1), Three.Identity);
            State.EnterTerm(2, default);
            State.Append(ConfigurationEntry(1, 1, Three));
            Write();
        }
    }

    public static Configuration Three { get; } = new(
        [.. Voters(3).Select(static id => new Server(id, $"akka.tcp://raft@{id}:1") { Journal = JournalOf(id) })],
        new GroupIdentity(7));

    public TimeSpan Now { get; set; } = TimeSpan.FromHours(1);

    public NodeState State { get; }

    public ListOutbox Outbox { get; }

    public Observing Observing { get; }

    public MachineState Machine { get; }

    public GroupFounding Founding { get; }

    public Serving Serving { get; }

    public KeptSnapshots Kept { get; }

    public LocalSnapshots Snapshots { get; }

    public Compaction Compaction { get; }

    public static JournalIdentity JournalOf(ServerId server) => new(server.Value[1]);

    public static StoredSnapshot Snapshot(long number, long index) =>
        new(new SnapshotDescriptor(index, 2, Three, 1, 10, 0), number, 1, 10);

    public static StateMachineFault FaultAt(long index) => new(index, 2, index, new InvalidOperationException("no"));

    public PeerHeader From(ServerId server, JournalIdentity? journal = null) =>
        new(ProtocolVersion.Current, "g", server, Server1, State.Term)
        {
            Identity = new PeerIdentity(Three.Identity, journal ?? JournalOf(server), default),
        };

    public MachineFaults Faults(FailedEntries? before = null) => new(State, Outbox, Machine, new LastWords(Outbox), before);

    /// <summary>Makes all pending journal events durable, and returns them.</summary>
    public ImmutableArray<IJournalEvent> Write()
    {
        if (State.Journal.TryBegin(Now, out var events))
        {
            foreach (var written in events)
            {
                Compaction.Add(++_sequenceNr, written);
            }

            State.Journal.Complete();
        }

        return events;
    }

    /// <summary>Appends durable commands up to an index.</summary>
    public void AppendUpTo(long index)
    {
        while (State.Log.LastIndex < index)
        {
            State.Append(Entry(State.Log.LastIndex + 1, State.Term));
        }

        Write();
    }

    public void ApplyUpTo(long index)
    {
        AppendUpTo(index);
        State.CommitUpTo(index);
        Machine.Advance(new AppliedUpTo(index, null));
    }

    public StoredSnapshot TakeSnapshotAt(long index)
    {
        ApplyUpTo(index);
        Snapshots.TakeIfPossible();
        Snapshots.Handle(new SnapshotStored(Snapshot(Kept.HighestNumber, index)));
        Write();
        return Kept.Newest!;
    }
}
