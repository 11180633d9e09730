namespace Raft.Actors.Client;

/// <summary>
/// The service by which dictionaries and locks find out that their group is a partitioned state. Its key is the state's name.
/// </summary>
/// <param name="For">Gives the client of a key's slot.</param>
internal sealed record KeyedClients(Func<string, RaftClient> For);
