using System.Text.Json.Nodes;
using Raft.AspNetCore.Contracts;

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
                var error = result.FindError();
                var check = error is null ? result.Read<CheckView>() : null;
                var failure = check is { Replicas: not null }
                    ? FailureOf(check, sourceServer)
                    : error?.Error ?? "the response has no result";
                failures += failure is null ? 0 : 1;
                result["group"] = group;
                result["failure"] = failure;
                results.Add(result);
                if (!parsed.GetValue(options.AsJson))
                {
                    await PrintAsync(parsed.Output(), group, check, failure);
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
    private static string? FailureOf(CheckView check, string? source)
    {
        if (source is not null && check.Source == source)
        {
            return null;
        }

        var unverified = check.Replicas.Where(static replica => replica.Outcome != "agrees").ToList();
        if (source is not null)
        {
            return $"{source} was not used as the source: that requires a consistency check in which all voters take part and "
                + "no majority agrees, and a source that has caught up. One that is behind the log needs 'recover'";
        }

        if (unverified.Count > 0)
        {
            return $"not verified: {string.Join(", ", unverified.Select(static replica => replica.Id))}";
        }

        return check.Outcome == "consistent" ? null : check.Summary;
    }

    private static async Task PrintAsync(TextWriter output, string group, CheckView? check, string? failure)
    {
        var prefix = $"{group}: ";
        if (check is { Replicas: { } replicas })
        {
            await output.WriteLineAsync(prefix + check.Summary);
            foreach (var replica in replicas)
            {
                var isDifferingCopy = replica is { IsCopy: true, Outcome: "differs" };
                await output.WriteLineAsync(
                    $"  {replica.Id}  {replica.Hash ?? new string('-', 16)}  {Describe(replica.Outcome)}"
                    + (isDifferingCopy ? "; its state is a copy of another server's" : null));
            }
        }

        if (failure is not null)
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
