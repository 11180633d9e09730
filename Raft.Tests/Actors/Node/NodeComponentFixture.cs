using Raft.Actors.Common.Telemetry;
using Raft.Actors.Node.Consensus;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Membership;
using Raft.Actors.Node.Consensus.Snapshots;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services;
using Raft.Actors.Node.Services.Faults;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Node;

/// <summary>
/// The state of server n1 and the shared components of its node, without actors. The test takes the place of the clock, the
/// journal and the node actor.
/// </summary>
internal sealed class NodeComponentFixture
{
    private long _sequenceNr;

    /// <summary>Creates the state and the shared components of server n1.</summary>
    /// <param name="settings">HOCON settings, relative to <c>raft</c>.</param>
    /// <param name="isEmpty">If false, the server is in term 2 of a group of three, and has the group's first entry.</param>
    /// <param name="isLogArchived">Whether the server's process archives the log.</param>
    /// <param name="admission">Replaces the admission settings, some of which have no key.</param>
    public NodeComponentFixture(
        string settings = "", bool isEmpty = false, bool isLogArchived = false, AdmissionSettings? admission = null)
    {
        var raftSettings = RaftSettings.Create($"raft {{ group = g, server-id = n1, snapshots.plugin = store\n{settings} }}");
        raftSettings = raftSettings with { IsLogArchived = isLogArchived, Admission = admission ?? raftSettings.Admission };
        var codec = new PayloadCodec([]);
        State = new NodeState(raftSettings, new ServerMetrics("g", Server1), () => Now, new Random(1))
        {
            Role = RaftRole.Follower,
        };
        Output = new RecordingOutput(State);
        var files = new TransientReplicaFiles(static () => throw new InvalidOperationException("no state is on disk"));
        var environment = new ServiceEnvironment(codec.GetCapabilities("test"), files);
        Policy = new ReplicaPolicy(State, Output, environment);
        Node = new NodeComponents(State, Output, codec, Policy, Policy, needsInit: static () => false);
        Services = new NodeServices(Node, Policy, environment);
        Output.StateMachine = Output.Address("machine");
        Retained.Start(Output.Address("store"));
        if (!isEmpty)
        {
            State.Identity.Recover(JournalOf(Server1), ThreeVoters.Identity);
            State.SetTermAndVote(2, default);
            State.Append(ConfigurationEntry(1, 1, ThreeVoters));
            FlushJournal();
        }
    }

    public static Configuration ThreeVoters { get; } = new(
        [.. Voters(3).Select(static id => new Server(id, $"akka.tcp://raft@{id}:1") { Journal = JournalOf(id) })],
        new GroupIdentity(7));

    public TimeSpan Now { get; set; } = TimeSpan.FromHours(1);

    public NodeState State { get; }

    public RecordingOutput Output { get; }

    public ReplicaPolicy Policy { get; }

    public NodeComponents Node { get; }

    public NodeServices Services { get; }

    public ObservationPublisher Observations => Node.Observations;

    public StateMachineProxy Machine => Node.Machine;

    public GroupBootstrapper Bootstrapper => Node.Bootstrapper;

    public RetainedSnapshots Retained => Node.Retained;

    public SnapshotCoordinator Snapshots => Node.Snapshots;

    public LogCompactor Compactor => Node.Compaction;

    public static JournalIdentity JournalOf(ServerId server) => new(server.Value[1]);

    public static StoredSnapshot Snapshot(long number, long index) =>
        new(new SnapshotDescriptor(index, 2, ThreeVoters, 1, 10, 0), number, 1, 10);

    public static StateMachineFault FaultAt(long index) => new(index, 2, index, new InvalidOperationException("no"));

    public PeerHeader HeaderFrom(ServerId server, JournalIdentity? journal = null) =>
        new(ProtocolVersion.Current, "g", server, Server1, State.Term)
        {
            Identity = new PeerIdentity(ThreeVoters.Identity, journal ?? JournalOf(server), default),
        };

    public StateMachineFaultHandler CreateFaultHandler(FailedEntries? before = null) =>
        new(State, Output, Machine, Policy.Integrity, new NodeTermination(Output), before);

    /// <summary>Makes all pending journal events durable, and returns them.</summary>
    public ImmutableArray<IJournalEvent> FlushJournal()
    {
        if (State.Journal.TryBeginWrite(Now, out var events))
        {
            foreach (var written in events)
            {
                Compactor.Add(++_sequenceNr, written);
                if (written is EntriesAppended appended)
                {
                    State.Log.OnStored(appended, _sequenceNr);
                }
            }

            State.Journal.Complete();
        }

        return events;
    }

    /// <summary>Appends commands until the log reaches the given index, and makes them durable.</summary>
    public void AppendUpTo(long index)
    {
        while (State.Log.LastIndex < index)
        {
            State.Append(Entry(State.Log.LastIndex + 1, State.Term));
        }

        FlushJournal();
    }

    public void ApplyUpTo(long index)
    {
        AppendUpTo(index);
        State.CommitUpTo(index);
        Machine.OnApplied(new AppliedUpTo(index, null));
    }

    public StoredSnapshot TakeSnapshotAt(long index)
    {
        ApplyUpTo(index);
        Snapshots.TakeIfPossible();
        Snapshots.OnStored(Snapshot(Retained.HighestNumber, index));
        FlushJournal();
        return Retained.Newest!;
    }
}
