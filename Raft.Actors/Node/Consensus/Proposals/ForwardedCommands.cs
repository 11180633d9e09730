namespace Raft.Actors.Node.Consensus.Proposals;

/// <summary>
/// Keeps each follower's forwarded commands in order during one term. A command can overtake an earlier one while a connection
/// opens, or by going to the leader of another term. The earlier one is then refused.
/// </summary>
internal sealed class ForwardedCommands(long term)
{
    // Only members' messages reach the leader, which bounds the size.
    private readonly Dictionary<ServerId, ForwardPosition> _latest = [];

    /// <summary>Records a request's arrival. Returns the failure if a later command may have overtaken it, or null.</summary>
    public CommandOutOfOrder? OnArrived(ForwardedRequest forwarded)
    {
        if (forwarded.Position is not { } position)
        {
            return null;
        }

        var follower = forwarded.Header.From;
        if (forwarded.Header.Term != term)
        {
            return new CommandOutOfOrder($"{follower} forwarded it in term {forwarded.Header.Term}, but the term is {term}");
        }

        if (_latest.TryGetValue(follower, out var latest)
            && latest.Incarnation == position.Incarnation
            && latest.Number > position.Number)
        {
            return new CommandOutOfOrder($"a command that {follower} forwarded later has reached the leader first");
        }

        _latest[follower] = position;
        return null;
    }
}
