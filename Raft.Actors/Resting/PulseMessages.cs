namespace Raft.Actors.Resting;

/// <summary>From a node to its process's pulse: vouch for this rest, and say when the other side no longer does.</summary>
/// <param name="Token">The rest.</param>
/// <param name="Process">The other server's process.</param>
/// <param name="Header">The header of a message to that server.</param>
/// <param name="Interval">How often the other process must get a pulse.</param>
/// <param name="Patience">The rest ends when the other process has not vouched for it for so long.</param>
internal sealed record BeginRest(ulong Token, Address Process, PeerHeader Header, TimeSpan Interval, TimeSpan Patience);

/// <summary>From a node to its process's pulse: it is awake, and all its rests are over.</summary>
internal sealed record EndRests
{
    public static readonly EndRests Instance = new();
}

/// <summary>From the pulse to a node: the other process no longer vouches for a rest.</summary>
/// <param name="Token">The rest.</param>
/// <param name="VouchedAt">When it last did, or when the rest began.</param>
internal sealed record RestEnded(ulong Token, TimeSpan VouchedAt);
