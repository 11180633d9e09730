using System.Globalization;
using System.Text;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Node.Consensus.Proposals;

/// <summary>
/// One sender's share of the leader's admission capacity. A sender is a top-level actor with all of its descendants
/// (<c>/user/name</c>), or all temporary actors of one actor system (<c>/temp</c>), so a client that creates an actor per
/// request still counts as one sender. An actor that acts for many clients names its temporary actors <c>{name}~{client}</c>,
/// which makes each client a separate sender.
/// </summary>
internal sealed class ProposalSender(ActorPath path)
{
    public ActorPath Path => path;

    /// <summary>The usage of the sender's commands that are accepted but not yet applied.</summary>
    public AdmissionUsage InFlight { get; } = new();

    /// <summary>The usage of the sender's commands that are waiting for admission.</summary>
    public AdmissionUsage WaitingUsage { get; } = new();

    /// <summary>The sender's waiting commands, in arrival order.</summary>
    public LinkedList<WaitingProposal> Waiting { get; } = new();

    /// <summary>The deficit counter: how many bytes the sender may have admitted before its turn ends.</summary>
    public long Credit { get; set; }

    public bool IsIdle => InFlight.Count == 0 && Waiting.Count == 0;

    /// <summary>Returns the actor path under which a client's proposals are counted for fair admission.</summary>
    public static ActorPath Of(IActorRef client)
    {
        if (client is IResponseRef responseRef)
        {
            return responseRef.Client;
        }

        var path = client.Path;
        if (path is { Parent.Name: "temp" } && path.Name.IndexOf('~', StringComparison.Ordinal) is var separator and >= 0)
        {
            return path.Parent / path.Name[separator..];
        }

        while (path.Parent is { } parent && parent.Parent is { } grandparent
            && (grandparent is not RootActorPath || parent.Name == "temp"))
        {
            path = parent;
        }

        return path;
    }

    /// <summary>
    /// Returns a short name for the sender that a client belongs to. Forwarded requests carry this name, so that the leader
    /// can give each original sender its own share.
    /// </summary>
    public static string NameOf(IActorRef client)
    {
        var path = Of(client);
        return path is { Parent.Name: "temp", Name: ['~', .. var name] }
            ? name
            : Crc32C.Of(Encoding.UTF8.GetBytes(path.ToString())).ToString("x8", CultureInfo.InvariantCulture);
    }
}

/// <summary>The count and total size of the proposals charged against a limit.</summary>
internal sealed class AdmissionUsage
{
    public int Count { get; private set; }

    public long Bytes { get; private set; }

    public void Add(int bytes)
    {
        Count++;
        Bytes += bytes;
    }

    public void Remove(int bytes)
    {
        Count--;
        Bytes -= bytes;
    }
}

/// <summary>A proposal that is waiting for admission.</summary>
internal sealed record WaitingProposal(Proposal Proposal, TimeSpan Since, TimeSpan Deadline);
