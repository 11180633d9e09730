using System.CommandLine;

namespace Raft.Host.CommandLine;

/// <summary><c>member</c> and <c>transfer</c>: who is in the group, and who leads it.</summary>
internal static class MemberCommands
{
    public static IEnumerable<Command> Create(ServerOptions options)
    {
        var force = new Option<bool>("--force")
        {
            Description = "Even if nobody answers at the address, or if the remaining servers could commit nothing",
        };
        var previous = new Option<long?>("--previous")
        {
            Description = "Only if the configuration of this index is in force",
        };
        var id = new Argument<string>("id") { Description = "A server's id, such as n4" };
        var address = new Argument<string>("address") { Description = "Where the others reach it, HOST:PORT" };
        var isNonvoter = new Option<bool>("--nonvoter") { Description = "Without a vote" };
        yield return new Command("member", "Show and change the members")
        {
            Requesting(options, "list", "Show the members", [], static _ => (HttpMethod.Get, "members")),
            Requesting(options, "add", "Add a server that runs", [id, address, isNonvoter, previous, force], parsed => (
                HttpMethod.Put,
                $"members/{Escaped(parsed, id)}?address={Escaped(parsed, address)}"
                    + (parsed.GetValue(isNonvoter) ? "&suffrage=nonvoter" : string.Empty) + Conditions(parsed))),
            Requesting(options, "remove", "Remove a server", [id, previous, force], parsed =>
                (HttpMethod.Delete, $"members/{Escaped(parsed, id)}?{Conditions(parsed)}")),
            Requesting(options, "promote", "Give a server a vote", [id, previous], parsed =>
                (HttpMethod.Post, $"members/{Escaped(parsed, id)}/promote?{Conditions(parsed)}")),
            Requesting(options, "demote", "Take a server's vote", [id, previous, force], parsed =>
                (HttpMethod.Post, $"members/{Escaped(parsed, id)}/demote?{Conditions(parsed)}")),
        };

        var successor = new Argument<string?>("id")
        {
            Description = "To whom; without it, the most advanced follower",
            Arity = ArgumentArity.ZeroOrOne,
        };
        yield return Requesting(options, "transfer", "Hand leadership over", [successor], parsed =>
            (HttpMethod.Post, parsed.GetValue(successor) is { } to ? $"leader?to={Uri.EscapeDataString(to)}" : "leader"));

        string Conditions(ParseResult parsed) =>
            (parsed.GetValue(previous) is { } index ? $"&previous={index}" : string.Empty)
            + (parsed.GetResult(force) is not null && parsed.GetValue(force) ? "&force=true" : string.Empty);
    }

    /// <summary>A command that is one request.</summary>
    public static Command Requesting(
        ServerOptions options,
        string name,
        string description,
        IEnumerable<Symbol> symbols,
        Func<ParseResult, (HttpMethod Method, string Path)> request)
    {
        var command = new Command(name, description);
        foreach (var symbol in symbols)
        {
            if (symbol is Argument argument)
            {
                command.Add(argument);
            }
            else
            {
                command.Add((Option)symbol);
            }
        }

        command.SetAction(async (parsed, cancellation) =>
        {
            using var servers = options.ServersOf(parsed);
            var (method, path) = request(parsed);
            return await servers.ShowAsync(parsed, method, path, cancellation: cancellation);
        });
        return command;
    }

    public static string Escaped(ParseResult parsed, Argument<string> argument) =>
        Uri.EscapeDataString(parsed.GetRequiredValue(argument));
}
