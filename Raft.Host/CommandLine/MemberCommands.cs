using System.CommandLine;
using Raft.Actors.Membership;

namespace Raft.Host.CommandLine;

/// <summary>The <c>member</c> and <c>transfer</c> commands, for membership changes and leadership transfer.</summary>
internal static class MemberCommands
{
    public static IEnumerable<Command> Create(ServerOptions options)
    {
        var force = new Option<bool>("--force")
        {
            Description = "Even if nobody answers at the address, if the remaining servers could commit nothing, "
                + "or if the server still holds replicas of partitions",
        };
        var previous = CommandParts.Number("--previous", "Only if the configuration of this index is in force", least: 0);
        var id = new Argument<string>("id") { Description = "A server's id, such as n4" };
        var address = new Argument<string>("address") { Description = "Where the others reach it, HOST:PORT" };
        var isNonvoter = new Option<bool>("--nonvoter") { Description = "Without a vote" };
        var inAllGroups = new Option<bool>("--all-groups") { Description = "In each group of the process; you may repeat it" };
        var member = new Command("member", "Show and change the members")
        {
            options.Requesting(new("list", "Show the members"), List),
            Changing(new("add", "Add a server that runs") { id, address, isNonvoter, previous, force }, parsed => (
                HttpMethod.Put,
                $"members/{parsed.Escaped(id)}?address={parsed.Escaped(address)}"
                    + (parsed.GetValue(isNonvoter) ? "&suffrage=nonvoter" : string.Empty) + Conditions(parsed))),
            Changing(new("remove", "Remove a server") { id, previous, force }, parsed =>
                (HttpMethod.Delete, $"members/{parsed.Escaped(id)}?{Conditions(parsed)}")),
            Changing(new("promote", "Give a server a vote") { id, previous }, parsed =>
                (HttpMethod.Post, $"members/{parsed.Escaped(id)}/promote?{Conditions(parsed)}")),
            Changing(new("demote", "Take a server's vote") { id, previous, force }, parsed =>
                (HttpMethod.Post, $"members/{parsed.Escaped(id)}/demote?{Conditions(parsed)}")),
            Transfer(options),
        };
        return [options.Requesting(member, List), Transfer(options)];

        static (HttpMethod, string) List(ParseResult parsed) => (HttpMethod.Get, "members");

        Command Changing(Command command, Func<ParseResult, (HttpMethod Method, string Path)> request)
        {
            command.Add(inAllGroups);
            command.SetAction(async (parsed, cancellation) =>
            {
                if (!parsed.GetValue(inAllGroups))
                {
                    return await options.RequestAsync(parsed, request(parsed), patience: null, cancellation);
                }

                if (parsed.GetValue(previous) is not null)
                {
                    throw new UsageException("--previous names an entry of one group; leave it or --all-groups out");
                }

                var (change, gone) = (request(parsed), ConfigurationRules.NoMember(parsed.GetRequiredValue(id)));
                using var groups = new AllGroups(options.UrlsOf(parsed), ServerOptions.ChangeTime);
                return await groups.ChangeAsync(
                    parsed,
                    change,
                    refusal => change.Method == HttpMethod.Delete && refusal.Contains(gone, StringComparison.Ordinal),
                    parsed.GetValue(options.AsJson),
                    cancellation);
            });
            return command;
        }

        string Conditions(ParseResult parsed) =>
            (parsed.GetValue(previous) is { } index ? $"&previous={index}" : string.Empty)
            + (parsed.GetValue(force) ? "&force=true" : string.Empty);
    }

    private static Command Transfer(ServerOptions options)
    {
        var successor = new Argument<string?>("id")
        {
            Description = "To whom; without it, the most advanced follower",
            Arity = ArgumentArity.ZeroOrOne,
        };
        return options.Requesting(new("transfer", "Hand leadership over") { successor }, parsed =>
            (HttpMethod.Post, parsed.GetValue(successor) is { } to ? $"leader?to={Uri.EscapeDataString(to)}" : "leader"));
    }
}
