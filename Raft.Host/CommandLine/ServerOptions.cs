using System.Collections.Immutable;
using System.CommandLine;
using Raft.AspNetCore.Endpoints;
using Raft.Host.Hosting;

namespace Raft.Host.CommandLine;

/// <summary>The options of every command that asks running servers.</summary>
internal sealed class ServerOptions(IReadOnlyDictionary<string, string> environment)
{
    private const string Variable = EnvironmentOverrides.UrlVariable;
    private const string Here = "http://127.0.0.1:8080";

    // A server that gives up says why, so the command waits a little longer than the server.
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(5);

    /// <summary>How long a command waits for a change of members.</summary>
    public static TimeSpan ChangeTime => MemberEndpoints.Patience + Margin;

    public Option<string[]> Urls { get; } = new("--url", "-u")
    {
        Description = "A server, or a group of it: http://10.0.0.1:8080/groups/locks. Give several, and the next one is asked if "
            + $"one is down. Default: {Variable} (several separated by spaces), or {Here}",
        Arity = ArgumentArity.OneOrMore,
    };

    public Option<bool> AsJson { get; } = new("--json") { Description = "Print JSON, for programs" };

    /// <summary>Gives the options to a command, and to the commands that it has by now.</summary>
    public void AddTo(Command command)
    {
        command.Add(Urls);
        command.Add(AsJson);
        foreach (var below in command.Subcommands)
        {
            AddTo(below);
        }
    }

    /// <summary>The URLs of servers, or of a group of each, to which the paths of requests are added.</summary>
    /// <exception cref="UsageException">One of them is no URL.</exception>
    public ImmutableArray<Uri> UrlsOf(ParseResult parsed)
    {
        var (source, texts) = parsed.All(Urls) is [_, ..] given
            ? (Urls.Name, given)
            : (Variable, environment.GetValueOrDefault(Variable, Here).Split(' ', StringSplitOptions.RemoveEmptyEntries));
        return
        [
            .. texts.DefaultIfEmpty(Here).Select(text =>
                Uri.TryCreate(text.TrimEnd('/') + "/", UriKind.Absolute, out var url) && url.Scheme is "http" or "https"
                    ? url
                    : throw new UsageException($"{source} '{text}' is not a URL such as {Here}")),
        ];
    }

    public Servers ServersOf(ParseResult parsed) => new(UrlsOf(parsed));

    /// <summary>Has a command send one request, and print the answer.</summary>
    /// <param name="command">The command, with its arguments and options.</param>
    /// <param name="request">Makes the request of them.</param>
    /// <param name="patience">How long the server may work on it; null: as long as on a change of members.</param>
    public Command Requesting(
        Command command, Func<ParseResult, (HttpMethod Method, string Path)> request, TimeSpan? patience = null)
    {
        command.SetAction((parsed, cancellation) => RequestAsync(parsed, request(parsed), patience, cancellation));
        return command;
    }

    /// <summary>Sends the one request of a command, and prints the answer.</summary>
    public async Task<int> RequestAsync(
        ParseResult parsed, (HttpMethod Method, string Path) request, TimeSpan? patience, CancellationToken cancellation)
    {
        using var servers = new Servers(UrlsOf(parsed), patience + Margin ?? ChangeTime);
        return await servers.ShowAsync(parsed, request.Method, request.Path, cancellation: cancellation);
    }
}
