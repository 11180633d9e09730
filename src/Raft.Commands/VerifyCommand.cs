using System.Text.Json.Nodes;

namespace Raft.Commands;

/// <summary>
/// The <c>verify</c> command, which compares the replicas of a group, or of a partition map and all its partitions.
/// </summary>
internal static class VerifyCommand
{
    public static CliCommand Create(ServerOptions options)
    {
        var source = CommandHelpers.NonEmpty<string?>(
            "--source", "If no majority of replicas agrees: the server whose state replaces that of the differing replicas");
        var partition = CommandHelpers.Number("--partition", "Only this partition", 1, int.MaxValue);
        var command = new CliCommand("verify", "Compare the replicas' states; fails unless all are equal") { source, partition };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            using var servers = options.ServersOf(parsed);
            var sourceServer = parsed.GetValue(source);
            var query = sourceServer is null ? null : $"?source={Uri.EscapeDataString(sourceServer)}";
            long?[] targets = parsed.GetValue(partition) is { } partitionId ? [partitionId]
                : sourceServer is null ? [null, .. await PartitionsAsync(servers, cancellationToken)]
                : [null];
            var results = new JsonArray();
            var failures = 0;
            foreach (var target in targets)
            {
                var path = target is null ? "verify" : $"partitions/{target}/verify";
                var result = await RequestAsync(servers, HttpMethod.Post, path + query, cancellationToken);
                var failure = FailureOf(result, sourceServer);
                failures += failure is null ? 0 : 1;
                result["partition"] = target;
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
        var prefix = result["partition"] is { } partition ? $"partition {partition}: " : null;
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
        "notHashable" => "has no canonical snapshot (docs/guide/state-machines.md), or failed to read it",
        "notCompared" => "was not compared: too few replicas reported a hash in its format",
        "damaged" => "has damaged data, and is repaired once an intact replica leads",
        "outvoted" => "differs, and is being repaired",
        _ => outcome,
    };

    private static async Task<IEnumerable<long?>> PartitionsAsync(FailoverHttpClient servers, CancellationToken cancellationToken)
    {
        if ((bool?)(await RequireAsync("dashboard"))["isPartitioned"] != true)
        {
            return [];
        }

        return (await RequireAsync("partitions"))["partitions"]!.AsArray()
            .Where(static partition => (int)partition!["slots"]! > 0)
            .Select(static partition => (long?)partition!["id"]);

        async Task<JsonObject> RequireAsync(string path) =>
            await RequestAsync(servers, HttpMethod.Get, path, cancellationToken) is var body && body["error"] is { } error
                ? throw new HttpRequestException(error.ToString())
                : body;
    }

    private static async Task<JsonObject> RequestAsync(
        FailoverHttpClient servers, HttpMethod method, string path, CancellationToken cancellationToken)
    {
        using var response = await servers.SendAsync(method, path, cancellationToken: cancellationToken);
        var text = await response.Content.ReadAsStringAsync(cancellationToken);
        return response.Content.Headers.ContentType?.MediaType == "application/json" && JsonNode.Parse(text) is JsonObject body
            ? body
            : throw new HttpRequestException(
                $"{response.RequestMessage?.RequestUri} returned {(int)response.StatusCode}: {text}");
    }
}
