using Akka.Event;
using Raft.Actors.Node.Consensus.Membership;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;

namespace Raft.Actors.Node.Consensus.Leader;

/// <summary>
/// Demotes a voter that has lost its journal (docs/internals/membership.md, Identity), and resumes every promotion that the
/// configuration records. It makes one configuration change at a time.
/// </summary>
internal sealed class SuffrageReconciler(NodeState state, NodeOutput output, Followers followers, ConfigurationChanges changes)
{
    private int _promotions;

    /// <summary>Starts the next demotion or promotion, if one is needed.</summary>
    public void OnTick()
    {
        var servers = state.Configuration.Servers;
        if (servers.FirstOrDefault(HasLostJournal) is { } lost)
        {
            Demote(lost);
            return;
        }

        // The servers take turns, so that one that never becomes eligible does not block the others.
        var waiting = servers.RemoveAll(server => !(server.AwaitsPromotion && followers.HasRecentContact(server.Id)));
        if (!waiting.IsEmpty)
        {
            var next = waiting[_promotions++ % waiting.Length];
            changes.BeginCatchUp(new AddVoter(next.Id, next.Address), ActorRefs.Nobody);
        }
    }

    private bool HasLostJournal(Server server) =>
        server.Suffrage == Suffrage.Voter
        && followers.Find(server.Id) is { Journal: { IsNone: false } journal } follower
        && followers.HasRecentContact(server.Id)
        && (!state.Configuration.MatchesJournal(server.Id, journal) || follower.HasLostEntries);

    /// <summary>
    /// Demotes a voter that has lost its journal. Losing acknowledged entries counts as losing the whole journal, even if the
    /// journal identity is unchanged.
    /// </summary>
    private void Demote(Server lost)
    {
        var follower = followers.Find(lost.Id)!;
        var journal = follower.Journal;
        follower.HasLostEntries = false;
        if (!state.Settings.Membership.ReplaceLostJournals)
        {
            if (output.ShouldLog(lost.Id, "lost journal"))
            {
                output.Logger.Error(
                    "{Server} detected that {Follower} lost all or the tail of its journal {ExpectedJournal}, and now has "
                    + "{Journal}. Its vote must not count: demote it, and add it as a voter again "
                    + "(raft.membership.replace-lost-journals = off)",
                    state.Name, lost.Id, lost.Journal, journal);
            }
        }
        else if (ConfigurationRules.DemoteAfterJournalLoss(state.Configuration, lost.Id) is { } next)
        {
            output.Logger.Warning(
                "{Server} detected that {Follower} lost all or the tail of its journal {ExpectedJournal}, and now has "
                + "{Journal}. It is a nonvoter until it has caught up",
                state.Name, lost.Id, lost.Journal, journal);
            changes.Append(next);
        }
    }
}
