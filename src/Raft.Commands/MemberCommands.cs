using System.CommandLine;

namespace Raft.Commands;

/// <summary>The <c>member</c> commands, for membership changes and leadership transfer.</summary>
internal static class MemberCommands
{
    public static CliCommand Create(ServerOptions options)
    {
        var force = new Option<bool>("--force")
        {
            Description = "Proceed even if the address is unreachable, or the remaining servers would have no quorum",
        };
        var previous = CommandHelpers.Number("--previous", "Only if the current configuration has this index", min: 0);
        var id = new Argument<string>("id") { Description = "A server's id, such as n4" };
        var address = new Argument<string>("address") { Description = "The address at which peers reach the server, HOST:PORT" };
        var isNonvoter = new Option<bool>("--nonvoter") { Description = "Add the server as a nonvoter" };
        var member = new CliCommand("member", "Show and change the members")
        {
            options.WithRequestPerGroup(new("list", "Show the members"), List),
            options.WithRequestPerGroup(new("add", "Add a running server") { id, address, isNonvoter, previous, force }, parsed =>
                new(
                HttpMethod.Put,
                $"members/{parsed.Escaped(id)}?address={parsed.Escaped(address)}"
                    + (parsed.GetValue(isNonvoter) ? "&suffrage=nonvoter" : string.Empty) + Conditions(parsed))),
            options.WithRequestPerGroup(new("remove", "Remove a server") { id, previous, force }, parsed =>
                new(HttpMethod.Delete, $"members/{parsed.Escaped(id)}?{Conditions(parsed)}")),
            options.WithRequestPerGroup(new("promote", "Promote a nonvoter to a voter") { id, previous }, parsed =>
                new(HttpMethod.Post, $"members/{parsed.Escaped(id)}/promote?{Conditions(parsed)}")),
            options.WithRequestPerGroup(new("demote", "Demote a voter to a nonvoter") { id, previous, force }, parsed =>
                new(HttpMethod.Post, $"members/{parsed.Escaped(id)}/demote?{Conditions(parsed)}")),
            Transfer(options),
            PrepareStopCommand.Create(options),
        };
        return options.WithRequestPerGroup(member, List);

        static GroupRequest List(ParseResult parsed) => new(HttpMethod.Get, "members");

        string Conditions(ParseResult parsed) =>
            (parsed.GetValue(previous) is { } index ? $"&previous={index}" : string.Empty)
            + (parsed.GetValue(force) ? "&force=true" : string.Empty);
    }

    private static CliCommand Transfer(ServerOptions options)
    {
        var successor = new Argument<string?>("id")
        {
            Description = "The new leader. Default: the healthy follower with the highest priority",
            Arity = ArgumentArity.ZeroOrOne,
        };
        return options.WithRequestPerGroup(new("transfer", "Transfer leadership to another server") { successor }, parsed =>
            new(HttpMethod.Post, parsed.GetValue(successor) is { } to
                ? $"leader?to={Uri.EscapeDataString(to)}"
                : "leader"));
    }
}
