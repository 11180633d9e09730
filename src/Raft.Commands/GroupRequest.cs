using System.Collections.Immutable;
using System.CommandLine;
using System.Text.Json.Nodes;
using Raft.AspNetCore.Contracts;

namespace Raft.Commands;

/// <summary>
/// A request for every group of a process. A group that rejects it does not block the others, and one that needs no change
/// counts as done, so the command can be repeated until it succeeds.
/// </summary>
/// <param name="Method">The HTTP method.</param>
/// <param name="Path">The path, relative to a group.</param>
internal sealed record GroupRequest(HttpMethod Method, string Path)
{
    private const string Unchanged = "unchanged";

    // Limits how many groups replicate their state to a new server at the same time.
    private const int MaxConcurrentGroups = 4;

    /// <summary>Sends the request to each group, and prints one line for each, or one JSON object.</summary>
    public async Task<int> SendToAllAsync(
        FailoverHttpClient servers, ImmutableArray<string> groups, ParseResult parsed, bool asJson,
        CancellationToken cancellationToken)
    {
        if (Path.Contains("&previous=", StringComparison.Ordinal))
        {
            throw new UsageException("--previous refers to one group's log; name it with --group");
        }

        asJson |= Method == HttpMethod.Get;
        var results = new JsonObject();
        foreach (var batch in groups.Chunk(MaxConcurrentGroups))
        {
            var responses = await Task.WhenAll(batch.Select(group => SendAsync(servers, group, cancellationToken)));
            foreach (var (group, response) in batch.Zip(responses))
            {
                results[group] = response;
                if (!asJson)
                {
                    await parsed.Output().WriteLineAsync($"{group}: {Describe(response)}");
                }
            }
        }

        if (asJson)
        {
            await parsed.Output().WriteLineAsync(results.ToString());
        }

        if (Method == HttpMethod.Delete && results.All(static group => Describe(group.Value!.AsObject()) == Unchanged))
        {
            await parsed.Error().WriteLineAsync("the server is in no group; unless it was removed earlier, check its id");
        }

        var failures = results.Count(static group => group.Value!.AsObject().FindError() is not null);
        if (failures > 0)
        {
            await parsed.Error().WriteLineAsync(
                $"the command is incomplete in {failures} of {groups.Length} groups; fix the cause, and repeat it");
        }

        return failures > 0 ? ExitCode.Failure : ExitCode.Success;
    }

    /// <summary>Sends the request to one group. A failure has the properties <c>outcome</c> and <c>error</c>.</summary>
    public async Task<JsonObject> SendAsync(FailoverHttpClient servers, string group, CancellationToken cancellationToken)
    {
        try
        {
            var body = await servers.SendJsonAsync(Method, $"/groups/{group}/{Path}", cancellationToken);
            return body.FindError() is { Redundant: true } ? new JsonObject { ["outcome"] = Unchanged } : body;
        }
        catch (HttpRequestException failure)
        {
            return new JsonObject { ["outcome"] = "unknown", ["error"] = failure.Message };
        }
    }

    private static string Describe(JsonObject response) =>
        response.FindError() is { } failure ? $"{failure.Outcome}: {failure.Error}" : response.Read<DoneResult>().Outcome;
}
