using System.CommandLine;
using Raft.AspNetCore.Endpoints;

namespace Raft.Commands;

/// <summary>The <c>replica</c> commands, which check and repair the replicas of running servers.</summary>
internal static class ReplicaCommands
{
    public static CliCommand Create(ServerOptions options)
    {
        var index = new Argument<long>("index") { Description = "The entry's index, as reported by status" };
        var term = new Argument<long>("term") { Description = "The entry's term" };
        return new CliCommand("replica", "Check, compact and repair the replicas")
        {
            VerifyCommand.Create(options),
            options.WithRequestPerGroup(
                new("snapshot", "Take a snapshot of each group on the server"),
                static _ => new(HttpMethod.Post, "snapshots"),
                SnapshotEndpoints.SnapshotTimeout),
            options.WithRequest(
                new("skip", "Skip a command that the state machines cannot apply, on all replicas") { index, term },
                parsed => (HttpMethod.Post, $"entries/{parsed.GetValue(index)}/skip?term={parsed.GetValue(term)}")),
            BackupCommands.Erase(options),
        };
    }
}
