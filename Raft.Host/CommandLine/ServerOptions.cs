using System.Collections.Immutable;
using System.CommandLine;

namespace Raft.Host.CommandLine;

/// <summary>The options of every command that asks running servers.</summary>
internal sealed class ServerOptions
{
    private const string Variable = "RAFT_URL";

    /// <summary>Where to ask.</summary>
    public Option<ImmutableArray<Uri>> Urls { get; } = new("--url", "-u")
    {
        Description = "A server, or a group of it: http://10.0.0.1:8080/groups/locks. Give several, and the next one is asked if "
            + $"one is down. Default: {Variable} (several separated by spaces), or http://127.0.0.1:8080",
        Recursive = true,
        Arity = ArgumentArity.OneOrMore,
        CustomParser = static result => Read(result.Tokens.Select(static token => token.Value), result.AddError),
        DefaultValueFactory = static result => Read(
            (Environment.GetEnvironmentVariable(Variable) ?? string.Empty).Split(' ', StringSplitOptions.RemoveEmptyEntries)
                .DefaultIfEmpty("http://127.0.0.1:8080"),
            result.AddError),
    };

    /// <summary>Whether to print what the server answers.</summary>
    public Option<bool> AsJson { get; } = new("--json")
    {
        Description = "Print JSON, for programs",
        Recursive = true,
    };

    public Servers ServersOf(ParseResult parsed) => new(parsed.GetRequiredValue(Urls));

    private static ImmutableArray<Uri> Read(IEnumerable<string> texts, Action<string> refuse)
    {
        var urls = ImmutableArray.CreateBuilder<Uri>();
        foreach (var text in texts)
        {
            if (MemberCommand.TryUrl(text, out var url))
            {
                urls.Add(url);
            }
            else
            {
                refuse($"--url '{text}' is not a URL such as http://127.0.0.1:8080");
            }
        }

        return urls.ToImmutable();
    }
}
