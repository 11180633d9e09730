using System.CommandLine;

namespace Raft.Host.CommandLine;

/// <summary>What <c>Raft.Host</c> does with files, with the same options.</summary>
internal static class HostCommands
{
    private static readonly (string Name, string Description)[] All =
    [
        ("inspect", "Print the journal of a stopped server"),
        ("recover", "Give a stopped server another configuration, when a majority was lost for good"),
        ("readmit", "Readmit a stopped server that has found the group's safety broken"),
        ("convert", "Have a stopped server keep its journal in another way"),
        ("certificates", "Make the group's authority and certificates"),
    ];

    public static IEnumerable<Command> Create() => All.Select(static known =>
    {
        var rest = new Argument<string[]>("arguments")
        {
            Description = $"As for Raft.Host {known.Name} (Raft.Host --help)",
            Arity = ArgumentArity.ZeroOrMore,
        };
        var command = new Command(known.Name, known.Description) { rest };
        command.TreatUnmatchedTokensAsErrors = false;
        command.SetAction((parsed, _) =>
        {
            // As they were given: the host reads them itself.
            string[] given = [.. parsed.Tokens.Select(static token => token.Value)];
            return HostProgram.RunAsync(given, parsed.InvocationConfiguration.Output, parsed.InvocationConfiguration.Error);
        });
        return command;
    });
}
