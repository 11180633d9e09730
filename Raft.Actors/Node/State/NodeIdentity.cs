using System.Text;
using Raft.Actors.Log;

namespace Raft.Actors.Node.State;

/// <summary>
/// The identities of this server's group and of its journal (docs/architecture.md, Identity). A member of a group is a server
/// with its journal. With an empty disk it is another member, which counts for nothing until it is made a voter again.
/// </summary>
internal sealed class NodeIdentity(JournalQueue queue, GroupKind kind)
{
    // Most messages in a row go to the same server.
    private PeerIdentity? _latest;

    /// <summary>The group; none while this server has no entries and has heard no leader.</summary>
    public GroupIdentity Group { get; private set; }

    /// <summary>The journal; none until it is read.</summary>
    public JournalIdentity Journal { get; private set; }

    /// <summary>The server's software; null until its state machine is created, and always in a simulation.</summary>
    public ServerBuild? Build { get; private set; }

    /// <summary>The hash of the state machine's name; 0 without a <see cref="Build"/>.</summary>
    public ulong StateMachine { get; private set; }

    public void OnStateMachineCreated(ServerBuild build) =>
        (Build, StateMachine, _latest) = (build, Abilities.Hash(Encoding.UTF8.GetBytes(build.StateMachine)), null);

    /// <summary>The journal tells both identities.</summary>
    /// <exception cref="InvalidOperationException">It has told others before.</exception>
    public void Recover(JournalIdentity journal, GroupIdentity group)
    {
        if ((!Journal.IsNone && journal != Journal) || (!Group.IsNone && group != Group))
        {
            throw new InvalidOperationException(
                $"the journal is of two: journal {Journal} of group {Group}, "
                + $"and journal {journal} of group {group}; remove this server's data and let it join anew");
        }

        (Journal, Group) = (journal, group);
    }

    /// <summary>A new journal gets its identity as its first event.</summary>
    public void BeginJournal(Func<UInt128> draw)
    {
        while (Journal.IsNone)
        {
            Journal = new JournalIdentity((ulong)draw());
        }

        queue.Add(new JournalIdentified(Journal, Group));
    }

    /// <summary>Binds this server to a group for ever, unless it has one. This comes before the group's first entry.</summary>
    public void Join(GroupIdentity group)
    {
        if (Group.IsNone)
        {
            Group = group;
            queue.Add(new JournalIdentified(Journal, Group));
        }
    }

    /// <summary>The identities in a message to a server; null stands for one that is no member.</summary>
    public PeerIdentity To(Server? receiver)
    {
        var theirs = receiver?.Journal ?? default;
        return _latest is { } latest && latest.Group == Group && latest.Receiver == theirs
            ? latest
            : _latest = new PeerIdentity(Group, Journal, theirs) { Kind = kind, StateMachine = StateMachine };
    }
}
