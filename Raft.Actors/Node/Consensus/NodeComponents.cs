using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Elections;
using Raft.Actors.Node.Consensus.Membership;
using Raft.Actors.Node.Consensus.Proposals;
using Raft.Actors.Node.Consensus.Snapshots;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Protocol.Payloads;

namespace Raft.Actors.Node.Consensus;

/// <summary>
/// Raft's components that exist in every role, and that the node shares with its leader role and its services. Each owns its
/// state, and depends only on those before it.
/// </summary>
internal sealed class NodeComponents
{
    public NodeComponents(
        NodeState state, NodeOutput output, PayloadCodec codec, IApplyPolicy applyPolicy, ILogPolicy logPolicy,
        Func<bool?> needsInit)
    {
        State = state;
        Output = output;
        Termination = new NodeTermination(output);
        Observations = new ObservationPublisher(state, output);
        Proposals = new ProposalQueue(state.Settings.Admission, state.Metrics);
        Machine = new StateMachineProxy(state, output, applyPolicy, codec);
        Retained = new RetainedSnapshots(state, output);
        Snapshots = new SnapshotCoordinator(state, output, Machine, logPolicy, Retained, Observations);
        Adoption = new StateAdoption(state, output, Machine, Retained, Snapshots);
        Compaction = new LogCompactor(state, output, Retained, Machine, logPolicy);
        Membership = new LocalMembership(state, output);
        Bootstrapper = new GroupBootstrapper(state, output, needsInit);
        Campaign = new Campaign(state, output);
        Links = new PeerLinks(state, Campaign);
        LeadershipTransfer = new LeadershipTransferTracker(state, output);
    }

    public NodeState State { get; }

    public NodeOutput Output { get; }

    public NodeTermination Termination { get; }

    public ObservationPublisher Observations { get; }

    public ProposalQueue Proposals { get; }

    public StateMachineProxy Machine { get; }

    public RetainedSnapshots Retained { get; }

    public SnapshotCoordinator Snapshots { get; }

    public StateAdoption Adoption { get; }

    public LogCompactor Compaction { get; }

    public LocalMembership Membership { get; }

    public GroupBootstrapper Bootstrapper { get; }

    public Campaign Campaign { get; }

    public PeerLinks Links { get; }

    public LeadershipTransferTracker LeadershipTransfer { get; }
}
