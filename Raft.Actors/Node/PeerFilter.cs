using Raft.Actors.Common.Logging;

namespace Raft.Actors.Node;

/// <summary>
/// Filters peer messages by protocol version, group, identity and membership, so that nothing from outside the group changes
/// state. It also rate-limits the logging of rejections.
/// </summary>
/// <remarks>
/// A lagging server may not know the current members. It must still follow and vote for servers that were added in the
/// meantime, or a group in which most servers lag could never elect a leader again (dissertation 4.1). It therefore accepts
/// messages from unknown servers, but only while it has no live leader, and only messages that carry a log position to
/// compare with its own: AppendEntries and vote requests. See docs/internals/membership.md, Membership.
/// <para>The identities in a header distinguish groups of the same name, and a server's current journal from a lost one. A
/// server without a group identity may send responses, because a leader has to catch it up; the only requests it may send are
/// those that bootstrap the group.</para>
/// </remarks>
internal sealed class PeerFilter(string group, ServerId self)
{
    private readonly LogRateLimiter _logLimiter = new();

    /// <summary>Returns the reason for rejecting a message, or null to accept it.</summary>
    /// <param name="message">The message to check.</param>
    /// <param name="configuration">This server's current configuration.</param>
    /// <param name="leader">The leader that this server follows; none if it is unknown.</param>
    /// <param name="hasLiveLeader">Whether this server is the leader or has had recent contact with it.</param>
    /// <param name="own">This server's group identity and term, and whether its log has entries.</param>
    public PeerRefusal? GetRejection(
        IPeerMessage message, Configuration configuration, ServerId leader, bool hasLiveLeader, LocalIdentity own)
    {
        var header = message.Header;
        if (!ProtocolVersion.IsSupported(header.Version) || message is UnknownVersionMessage)
        {
            return new(
                PeerRefusalKind.Version,
                $"protocol version {header.Version} is not supported (this node uses {ProtocolVersion.Current})");
        }

        if (header.Group != group)
        {
            return new(PeerRefusalKind.Group, $"it belongs to group '{header.Group}', not to '{group}'");
        }

        if (header.To != self)
        {
            return new(PeerRefusalKind.Receiver, $"it is addressed to server {header.To}, not to {self}");
        }

        if (header.From == self)
        {
            return new(PeerRefusalKind.Sender, "it claims to come from this server: is another server running with the same id?");
        }

        if (TermLimits.GetInvalidReason(header.Term, own.Term, own.HasEntries) is { } invalidTerm)
        {
            return new(PeerRefusalKind.Term, invalidTerm);
        }

        if (message is RequestBootstrapVote)
        {
            // Accept a bootstrap vote request even from a non-member, so that it gets a response. A rejection is the sender's
            // only way to learn that the group already exists.
            return null;
        }

        if (CheckGroupIdentity(message, own.Group) is { } identityMismatch)
        {
            return new(PeerRefusalKind.Identity, identityMismatch);
        }

        if (configuration.IsEmpty || configuration.Contains(header.From) || header.From == leader)
        {
            return null;
        }

        // n1 is recovered by force, and then n2 and n3 return with their disks. They are a majority of their configuration, and
        // only the term in n1's response stops them.
        if (message is Heartbeat or RequestPreVote or RequestVote && TermLimits.IsRecoveryBetween(header.Term, own.Term))
        {
            return null;
        }

        var carriesLogPosition = message is not (
            IPeerResponse or Heartbeat or TimeoutNow or ForwardedRequest or RequestReadIndex or BootstrapEntryWritten
            or RequestBootstrap);
        return carriesLogPosition && !hasLiveLeader
            ? null
            : new(PeerRefusalKind.Member, $"server {header.From} is not a member ({configuration})");
    }

    private static string? CheckGroupIdentity(IPeerMessage message, GroupIdentity localGroup)
    {
        var peer = message.Header.Identity.Group;
        if (peer.IsNone)
        {
            return message is IPeerResponse or RequestBootstrap
                ? null
                : $"its sender does not have this group's identity ({localGroup}): is its journal empty?";
        }

        return localGroup.IsNone || localGroup == peer
            ? null
            : $"it belongs to another group of this name (identity {peer}; this server's is {localGroup}): one of the groups was "
                + "bootstrapped again, or a server has another group's data";
    }

    /// <summary>
    /// Rate-limits the logging of rejections, per kind and member. All non-members share one limit, so forged messages cannot
    /// flood the log.
    /// </summary>
    public bool ShouldLog(PeerRefusalKind kind, ServerId sender, Configuration configuration, TimeSpan now) =>
        _logLimiter.ShouldLog((configuration.Contains(sender) ? sender : default, kind), now, out _);
}

/// <summary>The reason category of a rejected peer message.</summary>
internal enum PeerRefusalKind
{
    /// <summary>The protocol version is not supported.</summary>
    Version,

    /// <summary>The message belongs to a group with a different name.</summary>
    Group,

    /// <summary>The message is addressed to another server.</summary>
    Receiver,

    /// <summary>The message claims to come from this server.</summary>
    Sender,

    /// <summary>The message's term is negative, or higher than elections could have reached.</summary>
    Term,

    /// <summary>The message belongs to another group of the same name, or its sender has no group identity.</summary>
    Identity,

    /// <summary>The sender is not a member.</summary>
    Member,

    /// <summary>The message is an unsolicited response.</summary>
    Unsolicited,

    /// <summary>The message is malformed: no valid leader could have sent it.</summary>
    Malformed,
}

/// <summary>The rejection of a peer message.</summary>
/// <param name="Kind">The reason category.</param>
/// <param name="Reason">A description for the log.</param>
internal sealed record PeerRefusal(PeerRefusalKind Kind, string Reason);

/// <summary>The local state that <see cref="PeerFilter"/> checks messages against.</summary>
/// <param name="Group">The group's identity; none until the server knows it for certain.</param>
/// <param name="HasEntries">Whether the server's log has any entries.</param>
/// <param name="Term">The server's current term.</param>
internal readonly record struct LocalIdentity(GroupIdentity Group, bool HasEntries, long Term = 0);
