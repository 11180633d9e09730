using System.Text.Json.Nodes;

namespace Raft.Commands;

/// <summary>
/// The <c>verify</c> command, which compares the replicas of all groups.
/// </summary>
internal static class VerifyCommand
{
    public static CliCommand Create(ServerOptions options)
    {
        var source = CommandHelpers.NonEmpty<string?>(
            "--source", "If no majority of replicas agrees: the server whose state replaces that of the differing replicas");
        var command = new CliCommand("verify", "Compare the replicas' states; fails unless all are equal") { source };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var servers = options.ServersOf(parsed, Timeout.InfiniteTimeSpan);
            var sourceServer = parsed.GetValue(source);
            var query = sourceServer is null ? null : $"?source={Uri.EscapeDataString(sourceServer)}";
            var groups = await options.GroupsOfAsync(parsed, cancellationToken);
            if (sourceServer is not null && groups.Length != 1)
            {
                throw new UsageException("--source refers to one group; name it with --group");
            }

            var results = new JsonArray();
            var failures = 0;
            foreach (var group in groups)
            {
                var result = await servers.SendJsonAsync(HttpMethod.Post, $"/groups/{group}/verify{query}", cancellationToken);
                var failure = FailureOf(result, sourceServer);
                failures += failure is null ? 0 : 1;
                result["group"] = group;
                result["failure"] = failure;
                results.Add(result);
                if (!parsed.GetValue(options.AsJson))
                {
                    await PrintAsync(parsed.Output(), result);
                }
            }

            if (parsed.GetValue(options.AsJson))
            {
                await parsed.Output().WriteLineAsync(results.ToString());
            }

            return failures == 0 ? ExitCode.Success : ExitCode.Failure;
        });
        return command;
    }

    /// <summary>
    /// Returns the reason why a consistency check of the replicas counts as failed, or null if it succeeded.
    /// </summary>
    private static string? FailureOf(JsonObject result, string? source)
    {
        if (result["replicas"] is not JsonArray replicas)
        {
            return (string?)result["error"] ?? "the response has no result";
        }

        if (source is not null && (string?)result["source"] == source)
        {
            return null;
        }

        var unverified = replicas.Where(static replica => (string?)replica!["outcome"] != "agrees").ToList();
        if (source is not null)
        {
            return $"{source} was not used as the source: that requires a consistency check in which all voters take part and "
                + "no majority agrees, and a source that has caught up. One that is behind the log needs 'recover'";
        }

        if (unverified.Count > 0)
        {
            return $"not verified: {string.Join(", ", unverified.Select(static replica => replica!["id"]))}";
        }

        if ((string?)result["outcome"] == "consistent")
        {
            return null;
        }

        return (string?)result["summary"];
    }

    private static async Task PrintAsync(TextWriter output, JsonObject result)
    {
        var prefix = $"{result["group"]}: ";
        if (result["replicas"] is JsonArray replicas)
        {
            await output.WriteLineAsync(prefix + result["summary"]);
            foreach (var replica in replicas.OfType<JsonObject>())
            {
                var isDifferingCopy = (bool?)replica["isCopy"] == true && (string?)replica["outcome"] == "differs";
                await output.WriteLineAsync(
                    $"  {replica["id"]}  {replica["hash"] ?? new string('-', 16)}  {Describe((string?)replica["outcome"])}"
                    + (isDifferingCopy ? "; its state is a copy of another server's" : null));
            }
        }

        if (result["failure"] is { } failure)
        {
            await output.WriteLineAsync(prefix + failure);
        }
    }

    private static string? Describe(string? outcome) => outcome switch
    {
        "noHash" => "reported no hash: it is down, behind, out of service, or runs a release without consistency checks",
        "notHashable" => "has no canonical snapshot (docs/guide/low-level-state-machines.md), or failed to read it",
        "notCompared" => "was not compared: too few replicas reported a hash in its format",
        "damaged" => "has damaged data, and is repaired once an intact replica leads",
        "outvoted" => "differs, and is being repaired",
        _ => outcome,
    };
}
