using System.Collections.Immutable;
using System.CommandLine;
using System.Text.Json.Nodes;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Endpoints;

namespace Raft.Commands;

/// <summary>The options shared by all commands that contact running servers.</summary>
internal sealed class ServerOptions(IReadOnlyDictionary<string, string> environment)
{
    private const string Variable = "RAFT_URL";
    private const string AllowsHttpVariable = ServerClient.AllowsHttpVariable;
    private const string DefaultUrl = "http://127.0.0.1:8080";

    private static readonly char[] Blanks = [' ', '\t', '\r', '\n'];

    // The command waits slightly longer than the server, so that it receives the server's own timeout error with its reason.
    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(5);

    /// <summary>The client-side timeout for a membership change.</summary>
    public static TimeSpan MembershipChangeTimeout => MemberEndpoints.ChangeTimeout + Margin;

    public Option<string[]> Urls { get; } = new("--url", "-u")
    {
        Description = "The URL of a server, or of one of its groups: https://10.0.0.1:8080/groups/locks. Give several to fail "
            + $"over if a server is down. Default: {Variable} (separated by spaces), or {DefaultUrl}",
        Arity = ArgumentArity.OneOrMore,
    };

    public Option<bool> AllowsHttp { get; } = new("--allow-http")
    {
        Description = $"Send a token or a backup over plain HTTP beyond loopback. Default: {AllowsHttpVariable}=true",
    };

    public Option<bool> AsJson { get; } = new("--json") { Description = "Print machine-readable JSON" };

    public Option<string> Group { get; } = CommandHelpers.NonEmpty<string>("--group", "Only this group. Default: all that apply");

    public BackupFiles Backups { get; } = new(environment);

    /// <summary>Adds the options to a command and to its existing subcommands.</summary>
    public void AddTo(CliCommand command)
    {
        command.Add(Urls);
        command.Add(AllowsHttp);
        command.Add(AsJson);
        if (command is not (RootCommand or { Name: "backup" or "archive" or "replica" })
            && command.Options.All(option => option.Name != Group.Name))
        {
            command.Add(Group);
        }

        foreach (var subcommand in command.Subcommands)
        {
            AddTo(subcommand);
        }
    }

    /// <summary>Returns the base URLs for requests, each of a server or of one of its groups.</summary>
    /// <exception cref="UsageException">A value is not a valid URL, or would expose the token.</exception>
    public ImmutableArray<Uri> UrlsOf(ParseResult parsed)
    {
        var (source, texts) = parsed.All(Urls) is [_, ..] optionValues
            ? (Urls.Name, optionValues)
            : (Variable, environment.GetValueOrDefault(Variable, "").Split(Blanks, StringSplitOptions.RemoveEmptyEntries));
        ImmutableArray<Uri> urls =
        [
            .. texts.DefaultIfEmpty(DefaultUrl).Select(text =>
                Uri.TryCreate(text.Trim().TrimEnd('/') + "/", UriKind.Absolute, out var url)
                && url is { Scheme: "http" or "https", Query: "", Fragment: "" }
                    ? WithGroup(url, parsed.GetValue(Group))
                    : throw new UsageException($"{source} '{text}' is not a URL such as {DefaultUrl}")),
        ];
        if (!string.IsNullOrWhiteSpace(environment.GetValueOrDefault(ServerClient.TokenVariable)))
        {
            RequireEncryption(parsed, urls, $"the token in {ServerClient.TokenVariable}");
        }

        return urls;
    }

    /// <summary>Refuses URLs over which a backup, or another copy of all data, would cross the network unencrypted.</summary>
    /// <exception cref="UsageException">There is such a URL, and the operator has not allowed it.</exception>
    public void RequireEncryptionOfData(ParseResult parsed) => RequireEncryption(parsed, UrlsOf(parsed), "the data");

    /// <summary>Returns a client for the command's servers.</summary>
    /// <param name="parsed">The parsed command line.</param>
    /// <param name="timeout">The timeout for a response's headers; null for that of a membership change.</param>
    public FailoverHttpClient ServersOf(ParseResult parsed, TimeSpan? timeout = null) =>
        new(UrlsOf(parsed), timeout ?? MembershipChangeTimeout, VariablesOf(parsed));

    /// <summary>Returns the variables for <see cref="ServerClient"/>, which the command line overrides.</summary>
    public Func<string, string?> VariablesOf(ParseResult parsed) =>
        name => name == AllowsHttpVariable && parsed.GetValue(AllowsHttp) ? "true" : environment.GetValueOrDefault(name);

    /// <summary>Sets a command's action to send one request and print the response.</summary>
    /// <param name="command">The command, with its arguments and options.</param>
    /// <param name="request">Builds the request from the parsed command line.</param>
    /// <param name="timeout">The server-side timeout; null for that of a membership change.</param>
    /// <param name="describe">Turns the response into text, unless the user has asked for JSON.</param>
    public CliCommand WithRequest(
        CliCommand command, Func<ParseResult, (HttpMethod Method, string Path)> request, TimeSpan? timeout = null,
        Func<JsonObject, IEnumerable<string>>? describe = null)
    {
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var (method, path) = request(parsed);
            if (describe is null || parsed.GetValue(AsJson))
            {
                return await RequestAsync(parsed, (method, path), timeout, cancellationToken);
            }

            using var servers = ServersOf(parsed, timeout + Margin);
            var response = await servers.SendJsonAsync(method, path, cancellationToken);
            if (response.FindError() is { } failure)
            {
                await parsed.Error().WriteLineAsync(OneLine.Of(failure.Error));
                return ExitCode.Failure;
            }

            await parsed.Output().WriteLineAsync(string.Join(Environment.NewLine, describe(response).Select(OneLine.Of)));
            return ExitCode.Success;
        });
        return command;
    }

    /// <summary>Returns the groups that a command covers: the one that it names, or else all of the contacted process.</summary>
    public async Task<ImmutableArray<string>> GroupsOfAsync(ParseResult parsed, CancellationToken cancellationToken)
    {
        if (FailoverHttpClient.GroupOf(UrlsOf(parsed)[0]) is { } named)
        {
            return [named];
        }

        using var servers = ServersOf(parsed);
        var all = (await servers.GetAsync<GroupCatalog>("/groups", cancellationToken)).Groups
            .Select(static group => group.Name)
            .ToList();
        return all.Count > 0 ? [.. all] : throw new HttpRequestException("the process is only a client; contact a server");
    }

    /// <summary>Sets a command's action to send one request to each group that it covers.</summary>
    public CliCommand WithRequestPerGroup(CliCommand command, Func<ParseResult, GroupRequest> create, TimeSpan? timeout = null)
    {
        command.SetAction(async (parsed, cancellationToken) =>
        {
            var request = create(parsed);
            var groups = await GroupsOfAsync(parsed, cancellationToken);
            if (groups.Length == 1)
            {
                return await RequestAsync(parsed, (request.Method, request.Path), timeout, cancellationToken);
            }

            using var servers = ServersOf(parsed, timeout + Margin);
            return await request.SendToAllAsync(servers, groups, parsed, parsed.GetValue(AsJson), cancellationToken);
        });
        return command;
    }

    /// <summary>Sends a single request, and prints the response.</summary>
    private async Task<int> RequestAsync(
        ParseResult parsed, (HttpMethod Method, string Path) request, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        using var servers = ServersOf(parsed, timeout + Margin);
        return await servers.SendAndPrintAsync(parsed, request.Method, request.Path, cancellationToken: cancellationToken);
    }

    private void RequireEncryption(ParseResult parsed, ImmutableArray<Uri> urls, string secret)
    {
        var isAllowed = ServerClient.IsOn(VariablesOf(parsed)(AllowsHttpVariable));
        if (!isAllowed && urls.FirstOrDefault(ServerClient.IsExposed) is { } exposed)
        {
            throw new UsageException(
                $"http://{exposed.Authority} would carry {secret} in clear text; use https://, or run this on the server's own "
                + $"machine with 127.0.0.1. If you trust the network, pass {AllowsHttp.Name}, or set {AllowsHttpVariable}=true");
        }
    }

    private static Uri WithGroup(Uri url, string? group) =>
        group is null ? url : FailoverHttpClient.Resolve(url, $"/groups/{Uri.EscapeDataString(group)}/");
}
