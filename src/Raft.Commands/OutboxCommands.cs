using System.CommandLine;

namespace Raft.Commands;

/// <summary>The <c>outbox</c> commands, for messages that an application's handler fails to deliver.</summary>
internal static class OutboxCommands
{
    public static CliCommand Create(ServerOptions options)
    {
        var id = new Argument<string>("id") { Description = "The message's ID, from the list, the log or the health check" };
        return new CliCommand("outbox", "Show and drop undelivered messages")
        {
            options.WithRequest(
                new("list", "Count each group's messages, and show those that are next to be delivered"),
                static _ => (HttpMethod.Get, "outbox")),
            options.WithRequest(
                new("drop", "Remove a message without delivering it, so that those behind it go on") { id },
                parsed => (HttpMethod.Delete, $"outbox/{parsed.Escaped(id)}")),
        };
    }
}
