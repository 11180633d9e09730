namespace Raft.Messages;

/// <summary>
/// The requests that a state machine handles, or that a client sends. Releases add and remove requests, and rename classes, so
/// only a client that has no request in common with a group is known to be wrong.
/// </summary>
/// <param name="Name">The state machine's class, for error messages; empty if a client does not know it.</param>
/// <param name="Requests">The hashes of the requests' stored names.</param>
internal sealed record RequestContract(string Name, ImmutableArray<ulong> Requests)
{
    public bool Excludes(RequestContract client) => !client.Requests.IsEmpty && !Requests.Intersect(client.Requests).Any();

    public bool Equals(RequestContract? other) => Name == other?.Name && Requests.SequenceEqual(other.Requests);

    public override int GetHashCode() => HashCode.Combine(Name, Requests.Length);
}
