using Raft.Actors.Elections;
using Raft.Actors.LogLines;

namespace Raft.Actors.Node;

/// <summary>
/// Decides whether a message of another server is handled at all: nothing from outside the group changes state. Keeps the
/// log readable: of a sender that is refused again and again it says so once in a while.
/// </summary>
/// <remarks>
/// A server that lags behind may not know who is a member. It must follow and vote for servers that were added meanwhile,
/// or a group of which most servers lag would never have a leader again (dissertation 4.1). So it listens to servers that
/// it does not know, but only while it hears no leader, and only to messages that bring a log which it can compare with
/// its own: AppendEntries and requests for votes. See docs/architecture.md, Membership.
/// </remarks>
/// <remarks>
/// The identities say which group of that name a message belongs to, and which data this server has. A server without an
/// identity may answer questions, because a leader fills it up; it may ask only for the group to begin.
/// </remarks>
internal sealed class PeerGate(string group, ServerId self, GroupKind groupKind = GroupKind.Ordinary)
{
    private static readonly string[] Kinds = Enum.GetNames<PeerRefusalKind>();

    private readonly RepeatedLines _lines = new();

    /// <summary>Why a message is refused; null where it is not.</summary>
    /// <param name="message">The message.</param>
    /// <param name="configuration">The configuration in force here.</param>
    /// <param name="leader">The leader that this server follows; none where it knows none.</param>
    /// <param name="hasLiveLeader">Whether a leader was heard of late, or is this server.</param>
    /// <param name="own">This server's group and term, and whether it has any entries.</param>
    public PeerRefusal? Refusal(
        IPeerMessage message, Configuration configuration, ServerId leader, bool hasLiveLeader, LocalIdentity own)
    {
        var header = message.Header;
        if (!ProtocolVersion.IsSupported(header.Version) || message is UnknownVersionMessage)
        {
            return new(
                PeerRefusalKind.Version,
                $"protocol version {header.Version} is not supported (this node speaks {ProtocolVersion.Current})");
        }

        if (header.Group != group)
        {
            return new(PeerRefusalKind.Group, $"it belongs to group '{header.Group}', not to '{group}'");
        }

        if (header.Identity is { } theirs && IsOfAnotherKind(theirs, own.Group))
        {
            return new(
                PeerRefusalKind.Group,
                $"its sender runs '{group}' as {theirs.Kind.InWords()}, and this server as {groupKind.InWords()}. "
                + "Give one of them another name");
        }

        if (header.To != self)
        {
            return new(PeerRefusalKind.Receiver, $"it is meant for server {header.To}, not for {self}");
        }

        if (header.From == self)
        {
            return new(PeerRefusalKind.Sender, "it claims to come from this server itself: is another one running with its id?");
        }

        if (TermLimits.WhyNot(header.Term, own.Term, own.HasEntries) is { } impossible)
        {
            return new(PeerRefusalKind.Term, impossible);
        }

        if (message is RequestPledge)
        {
            // It is always answered, with the reason where there is one: its sender cannot know that there is a group.
            return null;
        }

        if (IdentityRefusal(message, own.Group) is { } foreign)
        {
            return new(PeerRefusalKind.Identity, foreign);
        }

        if (configuration.IsEmpty || configuration.Contains(header.From) || header.From == leader)
        {
            return null;
        }

        var bringsLog = message is not (
            IPeerAnswer or Heartbeat or Rest or Pulse or TimeoutNow or ForwardedRequest or RequestReadIndex or BeginGroup
            or RequestFounding);
        return bringsLog && !hasLiveLeader
            ? null
            : new(PeerRefusalKind.Member, $"server {header.From} is not a member ({configuration})");
    }

    /// <summary>A map's server of version 0.1.0 names no kind. In a group that stands, the identity tells it.</summary>
    private bool IsOfAnotherKind(PeerIdentity theirs, GroupIdentity own) =>
        theirs.Kind != groupKind && (theirs.Kind != GroupKind.Ordinary || own.IsNone || theirs.Group != own);

    private static string? IdentityRefusal(IPeerMessage message, GroupIdentity own)
    {
        var theirs = message.Header.Identity?.Group ?? default;
        if (theirs.IsNone)
        {
            return message is IPeerAnswer or RequestFounding
                ? null
                : $"its sender does not know the identity of this group ({own}): is it empty?";
        }

        return own.IsNone || own == theirs
            ? null
            : $"it belongs to another group of this name (identity {theirs}; this server's is {own}): "
                + "one of the two was begun anew, or a server has another group's data";
    }

    /// <summary>
    /// Whether a refusal is worth a line in the log now: of each kind one in a while for each member, and one for all who
    /// are none. So a forger of messages does not decide how long the log becomes.
    /// </summary>
    public bool ShouldLog(PeerRefusalKind kind, ServerId sender, Configuration configuration, TimeSpan now) =>
        _lines.ShouldLog(configuration.Contains(sender) ? sender : default, Kinds[(int)kind], now);
}

/// <summary>The flaw of a message of another server.</summary>
internal enum PeerRefusalKind
{
    /// <summary>Its version is not known here.</summary>
    Version,

    /// <summary>It is of a group of another name or kind.</summary>
    Group,

    /// <summary>It is meant for another server.</summary>
    Receiver,

    /// <summary>It claims to come from this server.</summary>
    Sender,

    /// <summary>No election reaches its term.</summary>
    Term,

    /// <summary>It is of another group of the same name, or of a server that does not know its group.</summary>
    Identity,

    /// <summary>Its sender is no member.</summary>
    Member,

    /// <summary>It is an answer to nothing.</summary>
    Unasked,

    /// <summary>No leader can have sent it.</summary>
    Senseless,
}

/// <summary>Why a message of another server is refused.</summary>
/// <param name="Kind">Its flaw.</param>
/// <param name="Reason">The same in words.</param>
internal sealed record PeerRefusal(PeerRefusalKind Kind, string Reason);

/// <summary>A server's knowledge of itself, for <see cref="PeerGate"/>.</summary>
/// <param name="Group">The identity of its group; none while it does not know it for certain.</param>
/// <param name="HasEntries">Whether it has any entries.</param>
/// <param name="Term">Its current term.</param>
internal readonly record struct LocalIdentity(GroupIdentity Group, bool HasEntries, long Term = 0);
