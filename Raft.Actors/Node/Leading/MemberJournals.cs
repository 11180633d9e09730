using Akka.Event;
using Raft.Actors.Membership;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.State;

namespace Raft.Actors.Node.Leading;

/// <summary>
/// The leader's care for the members' journals (docs/architecture.md, Identity), one change at a time: it takes the vote of a
/// server that has lost its journal, and gives it back when the server has caught up.
/// </summary>
internal sealed class MemberJournals(NodeState state, Outbox outbox, Followers followers, ConfigurationChanges changes)
{
    /// <summary>Looks whether something is to be done.</summary>
    public void OnTick()
    {
        var servers = state.Configuration.Servers;
        if (servers.FirstOrDefault(HasLostJournal) is { } lost)
        {
            TakeVote(lost);
        }
        else if (servers.FirstOrDefault(server => server.RegainsVote && followers.IsHeard(server.Id)) is { } regains)
        {
            changes.BeginCatchUp(new AddVoter(regains.Id, regains.Address), ActorRefs.Nobody);
        }
    }

    private bool HasLostJournal(Server server) =>
        server.Suffrage == Suffrage.Voter
        && followers.Find(server.Id) is { Journal: { IsNone: false } journal } follower
        && followers.IsHeard(server.Id)
        && (!state.Configuration.Counts(server.Id, journal) || follower.HasLostEntries);

    /// <summary>
    /// A server that forgot what it confirmed is as one that lost all of its journal, though the journal says that it
    /// is the same.
    /// </summary>
    private void TakeVote(Server lost)
    {
        var follower = followers.Find(lost.Id)!;
        var journal = follower.Journal;
        follower.HasLostEntries = false;
        if (!state.Settings.Membership.ReplaceLostJournals)
        {
            if (outbox.ShouldLog(lost.Id, "lost journal"))
            {
                outbox.Logger.Error(
                    "{0}: {1} has lost its journal {2}, or the end of it, and has {3} now. Its vote must not count: "
                    + "demote it, and add it as a voter again (raft.membership.replace-lost-journals = off)",
                    state.Name, lost.Id, lost.Journal, journal);
            }
        }
        else if (ConfigurationRules.LoseJournal(state.Configuration, lost.Id) is { } next)
        {
            outbox.Logger.Warning(
                "{0}: {1} has lost its journal {2}, or the end of it, and has {3} now. "
                + "It is a nonvoter until it has all of the log again",
                state.Name, lost.Id, lost.Journal, journal);
            changes.Append(next);
        }
    }
}
