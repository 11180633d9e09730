using System.CommandLine;
using Raft.Actors.Node.Membership;

namespace Raft.Commands;

/// <summary>The <c>member</c> commands, for membership changes and leadership transfer.</summary>
internal static class MemberCommands
{
    public static CliCommand Create(ServerOptions options)
    {
        var force = new Option<bool>("--force")
        {
            Description = "Proceed even if the address is unreachable, the remaining servers would have no quorum, or the "
                + "server still holds partition replicas",
        };
        var previous = CommandHelpers.Number("--previous", "Only if the current configuration has this index", min: 0);
        var id = new Argument<string>("id") { Description = "A server's id, such as n4" };
        var address = new Argument<string>("address") { Description = "The address at which peers reach the server, HOST:PORT" };
        var isNonvoter = new Option<bool>("--nonvoter") { Description = "Add the server as a nonvoter" };
        var inAllGroups = new Option<bool>("--all-groups")
        {
            Description = "Apply the change to every group of the process; safe to repeat",
        };
        var member = new CliCommand("member", "Show and change the members")
        {
            options.WithRequest(new("list", "Show the members"), List),
            MembershipChange(new("add", "Add a running server") { id, address, isNonvoter, previous, force }, parsed => (
                HttpMethod.Put,
                $"members/{parsed.Escaped(id)}?address={parsed.Escaped(address)}"
                    + (parsed.GetValue(isNonvoter) ? "&suffrage=nonvoter" : string.Empty) + Conditions(parsed))),
            MembershipChange(new("remove", "Remove a server") { id, previous, force }, parsed =>
                (HttpMethod.Delete, $"members/{parsed.Escaped(id)}?{Conditions(parsed)}")),
            MembershipChange(new("promote", "Promote a nonvoter to a voter") { id, previous }, parsed =>
                (HttpMethod.Post, $"members/{parsed.Escaped(id)}/promote?{Conditions(parsed)}")),
            MembershipChange(new("demote", "Demote a voter to a nonvoter") { id, previous, force }, parsed =>
                (HttpMethod.Post, $"members/{parsed.Escaped(id)}/demote?{Conditions(parsed)}")),
            Transfer(options),
        };
        return options.WithRequest(member, List);

        static (HttpMethod, string) List(ParseResult parsed) => (HttpMethod.Get, "members");

        CliCommand MembershipChange(CliCommand command, Func<ParseResult, (HttpMethod Method, string Path)> request)
        {
            command.Add(inAllGroups);
            command.SetAction(async (parsed, cancellationToken) =>
            {
                if (!parsed.GetValue(inAllGroups))
                {
                    return await options.RequestAsync(parsed, request(parsed), timeout: null, cancellationToken);
                }

                if (parsed.GetValue(previous) is not null)
                {
                    throw new UsageException("--previous refers to one group's log, so it cannot be combined with --all-groups");
                }

                var change = request(parsed);
                var notMemberError = ConfigurationRules.NotAMemberMessage(parsed.GetRequiredValue(id));
                using var groups = new AllGroupsMembershipChange(options.UrlsOf(parsed), ServerOptions.MembershipChangeTimeout);
                return await groups.ChangeAsync(
                    parsed,
                    change,
                    refusal => change.Method == HttpMethod.Delete && refusal.Contains(notMemberError, StringComparison.Ordinal),
                    parsed.GetValue(options.AsJson),
                    cancellationToken);
            });
            return command;
        }

        string Conditions(ParseResult parsed) =>
            (parsed.GetValue(previous) is { } index ? $"&previous={index}" : string.Empty)
            + (parsed.GetValue(force) ? "&force=true" : string.Empty);
    }

    private static CliCommand Transfer(ServerOptions options)
    {
        var successor = new Argument<string?>("id")
        {
            Description = "The new leader. Default: the most up-to-date follower",
            Arity = ArgumentArity.ZeroOrOne,
        };
        return options.WithRequest(new("transfer", "Transfer leadership to another server") { successor }, parsed =>
            (HttpMethod.Post, parsed.GetValue(successor) is { } to ? $"leader?to={Uri.EscapeDataString(to)}" : "leader"));
    }
}
