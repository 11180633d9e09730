using System.Text;
using Raft.Actors.Storage.Log;

namespace Raft.Actors.Node.Consensus.State;

/// <summary>
/// The identities of this server's group and journal (docs/internals/membership.md, Identity). A member is identified by its
/// server id and its journal. A server that returns with an empty disk is a different member, and does not count toward a
/// quorum until it is promoted again.
/// </summary>
internal sealed class NodeIdentity(JournalQueue queue)
{
    // Forged messages must not fill the journal.
    private const int MaxSurvivors = 32;

    // Cached, because consecutive messages usually go to the same server.
    private PeerIdentity? _cached;

    /// <summary>The group's identity; none until this server has entries or has had contact with a leader.</summary>
    public GroupIdentity Group { get; private set; }

    /// <summary>The journal's identity; none until recovery.</summary>
    public JournalIdentity Journal { get; private set; }

    /// <summary>
    /// The server's state machine name, build and runtime; null until its state machine is created, and always null in a
    /// simulation.
    /// </summary>
    public ServerBuild? Build { get; private set; }

    /// <summary>The hash of the state machine's name; 0 without a <see cref="Build"/>.</summary>
    public ulong StateMachine { get; private set; }

    /// <summary>The servers that had the group's data while this one was empty.</summary>
    public ImmutableArray<ServerId> Survivors { get; private set; } = [];

    public void OnStateMachineCreated(ServerBuild build)
    {
        Build = build;
        StateMachine = Capabilities.Hash(Encoding.UTF8.GetBytes(build.StateMachine));
        _cached = null;
    }

    /// <summary>Replays the journal identity and the group identity from a journal event.</summary>
    /// <exception cref="InvalidOperationException">The journal contained different identities earlier.</exception>
    public void Recover(JournalIdentity journal, GroupIdentity group)
    {
        if ((!Journal.IsNone && journal != Journal) || (!Group.IsNone && group != Group))
        {
            throw new InvalidOperationException(
                $"the journal has two identities: journal {Journal} of group {Group}, and journal {journal} of group {group}; "
                + JournalDamage.Remedy);
        }

        Journal = journal;
        Group = group;
    }

    /// <summary>Generates the identity of a new journal, and records it as the first event.</summary>
    public void InitializeJournal(Func<UInt128> generate)
    {
        while (Journal.IsNone)
        {
            Journal = new JournalIdentity((ulong)generate());
        }

        queue.Add(new JournalIdentified(Journal, Group));
    }

    /// <summary>
    /// Binds this server to a group permanently, unless it already has one. This is recorded before the group's first entry.
    /// </summary>
    public void Join(GroupIdentity group)
    {
        if (Group.IsNone)
        {
            Group = group;
            queue.Add(new JournalIdentified(Journal, Group));
        }
    }

    /// <summary>Remembers a server that has the group's data, also across restarts.</summary>
    public void AddSurvivor(ServerId server)
    {
        if (!Survivors.Contains(server) && Survivors.Length < MaxSurvivors)
        {
            RecoverSurvivor(server);
            queue.Add(new SurvivorSeen(server));
        }
    }

    public void RecoverSurvivor(ServerId server) => Survivors = Survivors.Add(server);

    /// <summary>Returns the identities for the header of a message to a server, which need not be a member.</summary>
    public PeerIdentity ForPeer(ServerId receiver, Configuration configuration)
    {
        var receiverJournal = configuration.Find(receiver)?.Journal ?? default;
        if (_cached is { } cached && cached.Group == Group && cached.Receiver == receiverJournal
            && ReferenceEquals(cached.Recoveries, configuration.Recoveries))
        {
            return cached;
        }

        return _cached = new PeerIdentity(Group, Journal, receiverJournal)
        {
            StateMachine = StateMachine,
            Recoveries = configuration.Recoveries,
        };
    }
}
