namespace Raft.Messages;

/// <summary>Whether a server votes in a configuration (hashicorp/raft's <c>ServerSuffrage</c>).</summary>
public enum Suffrage : byte
{
    /// <summary>Votes in elections and counts towards the quorum that commits an entry.</summary>
    Voter = 0,

    /// <summary>
    /// Receives and applies the log, but does not vote, start elections or count towards the quorum. Also known as a learner
    /// (dissertation 4.2.1).
    /// </summary>
    Nonvoter = 1,
}

/// <summary>A member of a Raft group.</summary>
/// <param name="Id">The server's id, which stays the same when its address changes.</param>
/// <param name="Address">
/// The Akka address of the server's actor system, such as <c>akka.tcp://raft@10.0.0.1:4053</c>. It is used only to reach the
/// server, never as proof of its identity.
/// </param>
/// <param name="Suffrage">Whether the server votes. The default is a voter.</param>
public sealed record Server(ServerId Id, string Address, Suffrage Suffrage = Suffrage.Voter)
{
    /// <summary>
    /// The identity of the journal to which the server's vote is bound. It is none before the group is bootstrapped, and for
    /// a server that has not been a voter with its current journal.
    /// </summary>
    public JournalIdentity Journal { get; init; }

    /// <summary>
    /// Whether any leader promotes this nonvoter once it has caught up, because it was added as a voter or has lost its journal
    /// (hashicorp/raft's <c>Staging</c>). <see cref="DemoteVoter"/> cancels that.
    /// </summary>
    public bool AwaitsPromotion { get; init; }

    /// <summary>
    /// The server's <c>raft.metadata</c>, such as its HTTP address. A leader copies it into the configuration as soon as the
    /// server responds, so it is briefly empty after a bootstrap or a join, and stays while the server is down.
    /// </summary>
    public ServerMetadata Metadata { get; init; } = ServerMetadata.Empty;

    /// <inheritdoc />
    public override string ToString() =>
        Suffrage == Suffrage.Voter ? $"{Id}@{Address}" : $"{Id}@{Address} (nonvoter)";
}
