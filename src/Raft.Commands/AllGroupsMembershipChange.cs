using System.Collections.Immutable;
using System.CommandLine;
using System.Text.Json.Nodes;

namespace Raft.Commands;

/// <summary>
/// Implements <c>--all-groups</c>: applies one membership change to every group of a process. A group that rejects the change
/// does not block the others, and a group that already has it counts as done, so the command can be repeated until it
/// succeeds.
/// </summary>
/// <param name="urls">The URLs of servers that host the groups.</param>
/// <param name="timeout">The timeout for each group.</param>
internal sealed class AllGroupsMembershipChange(ImmutableArray<Uri> urls, TimeSpan timeout) : IDisposable
{
    private const string NotMemberOutcome = "wasNoMember";

    // Limits how many groups replicate their state to a new server at the same time.
    private const int MaxConcurrentGroups = 4;

    private readonly FailoverHttpClient _servers = new(urls, timeout);

    /// <summary>Sends a request to each group, and prints one line per group.</summary>
    /// <param name="parsed">The parsed command line, which provides the output writers.</param>
    /// <param name="request">The request, with a path relative to a group.</param>
    /// <param name="isNotMemberError">Tests whether a leader's error means that the server to remove is not a member.</param>
    /// <param name="asJson">Whether to print a single JSON object at the end instead of one line per group.</param>
    /// <param name="cancellationToken">Cancels the requests.</param>
    public async Task<int> ChangeAsync(
        ParseResult parsed, (HttpMethod Method, string Path) request, Func<string, bool> isNotMemberError, bool asJson,
        CancellationToken cancellationToken)
    {
        var groups = await GroupsAsync(cancellationToken);
        var outcomes = new JsonObject();
        foreach (var batch in groups.Chunk(MaxConcurrentGroups))
        {
            var results = await Task.WhenAll(batch.Select(ChangeOneAsync));
            foreach (var (group, (outcome, error)) in batch.Zip(results))
            {
                outcomes[group] = new JsonObject { ["outcome"] = outcome, ["error"] = error };
                if (!asJson)
                {
                    await parsed.Output().WriteLineAsync($"{group}: {outcome}{(error is null ? null : $": {error}")}");
                }
            }
        }

        if (asJson)
        {
            await parsed.Output().WriteLineAsync(outcomes.ToString());
        }

        var failures = outcomes.Count(static group => group.Value!["error"] is not null);
        if (failures > 0)
        {
            await parsed.Error().WriteLineAsync(
                $"the change is incomplete in {failures} of {groups.Length} groups; repeat the command");
        }

        if (outcomes.All(static group => (string?)group.Value!["outcome"] == NotMemberOutcome))
        {
            await parsed.Error().WriteLineAsync(
                "the server is not a member of any group; unless it was removed earlier, check its id");
        }

        return failures > 0 ? ExitCode.Failure : ExitCode.Success;

        async Task<(string Outcome, string? Error)> ChangeOneAsync(string group)
        {
            try
            {
                var (isSuccess, body) = await RequestAsync(request.Method, $"/groups/{group}/{request.Path}", cancellationToken);
                var error = (string?)body["error"] ?? body.ToJsonString();
                if (isSuccess)
                {
                    return ("done", null);
                }

                if (isNotMemberError(error))
                {
                    return (NotMemberOutcome, null);
                }

                return ((string?)body["outcome"] ?? "unknown", error);
            }
            catch (HttpRequestException failure)
            {
                return ("unknown", failure.Message);
            }
        }
    }

    public void Dispose() => _servers.Dispose();

    private async Task<string[]> GroupsAsync(CancellationToken cancellationToken)
    {
        var (isSuccess, status) = await RequestAsync(HttpMethod.Get, "status", cancellationToken);
        if (!isSuccess)
        {
            throw new HttpRequestException($"the server failed to list its groups: {status["error"]}");
        }

        if (status["groups"] is JsonArray groupNames)
        {
            return [.. groupNames.GetValues<string>()];
        }

        return [(string)status["group"]!];
    }

    private async Task<(bool IsSuccess, JsonNode Body)> RequestAsync(
        HttpMethod method, string path, CancellationToken cancellationToken)
    {
        using var response = await _servers.SendAsync(method, path, cancellationToken: cancellationToken);
        var text = await response.Content.ReadAsStringAsync(cancellationToken);
        return response.Content.Headers.ContentType?.MediaType == "application/json" && JsonNode.Parse(text) is JsonObject body
            ? (response.IsSuccessStatusCode, body)
            : throw new HttpRequestException(
                $"{response.RequestMessage?.RequestUri} returned {(int)response.StatusCode}: {text}");
    }
}
