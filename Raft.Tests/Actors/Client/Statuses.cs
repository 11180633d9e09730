namespace Raft.Tests.Actors.Client;

/// <summary>Creates the status of a fake server.</summary>
internal static class Statuses
{
    public static RaftStatus Of(string server, RaftRole role, long term, params Server[] members) => new(
        "test", new ServerId(server), role, term, default, default, null, 0, 0, 0, 0, 0, 0, new Configuration([.. members]), 0,
        null, []);
}
