using System.CommandLine;
using System.Diagnostics;
using System.Globalization;
using System.Net;
using Raft.AspNetCore.Contracts;

namespace Raft.Commands;

/// <summary>The <c>member prepare-stop</c> command, which returns once the contacted server may be stopped.</summary>
internal sealed class PrepareStopCommand(FailoverHttpClient server, TextWriter output, CancellationToken cancellationToken)
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan DrainTime = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MaxWaitForKubernetes = TimeSpan.FromMinutes(2);

    // Stopping a server may be the first step of a recovery, so a hook must not wait for ever in a group that stays down.
    private static readonly TimeSpan MaxWaitWithoutQuorum = TimeSpan.FromMinutes(1);

    private string? _lastReason;

    public static CliCommand Create(ServerOptions options)
    {
        var forGood = new Option<bool>("--for-good") { Description = "Remove it from all groups" };
        var statefulSet = CommandHelpers.NonEmpty<string>(
            "--stateful-set", "In a pod: act as --for-good if this StatefulSet was scaled below the pod, but not to zero");
        var hook = new Option<bool>("--hook")
        {
            Description = "In a pod's preStop hook: first let the service drain for 5 s, and write to the container's log",
        };
        var command = new CliCommand("prepare-stop", "Wait until no quorum needs the contacted server")
        {
            forGood, statefulSet, hook,
        };
        command.SetAction(async (parsed, cancellationToken) =>
        {
            if (options.UrlsOf(parsed) is not [var url])
            {
                throw new UsageException("prepare-stop acts on the contacted server, so give only its own URL");
            }

            if (FailoverHttpClient.GroupOf(url) is { } named)
            {
                throw new UsageException(
                    $"prepare-stop covers all groups, because they stop with their process, so do not name the group '{named}'. "
                    + "To remove a server from one group, use 'member remove'");
            }

            await using var log = parsed.GetValue(hook) ? await OpenContainerLogAsync(parsed.Error()) : null;
            await Task.Delay(parsed.GetValue(hook) ? DrainTime : TimeSpan.Zero, cancellationToken);
            using var server = options.ServersOf(parsed);
            using var preparing = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
            var scale = parsed.GetValue(statefulSet) is { } name ? StatefulSetScale.InPod(name) : null;
            var preparation = new PrepareStopCommand(server, log ?? parsed.Output(), preparing.Token)
                .PrepareAsync(options, parsed, parsed.GetValue(forGood), scale);

            // When all pods stop, the last ones would wait for a quorum that nobody wants any more.
            var shutdown = scale is null ? preparation : WaitForShutdownAsync(scale, preparing.Token);
            var first = await Task.WhenAny(preparation, shutdown);
            await preparing.CancelAsync();
            await Task.WhenAll((Task)preparation, shutdown).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
            var decision = await first;

            // No kind of stop may destroy the last copy of a key. A removal destroys nothing, so it has not waited for this.
            if (decision.MayStop && await FindKeyProblemAsync(server, cancellationToken) is { } keyProblem)
            {
                decision = new Decision(MayStop: false, keyProblem);
            }

            await (log ?? (decision.MayStop ? parsed.Output() : parsed.Error())).WriteLineAsync(decision.Message);
            return decision.MayStop ? ExitCode.Success : ExitCode.Failure;
        });
        return command;
    }

    /// <summary>Opens the output of the container's first process, because Kubernetes discards that of a hook.</summary>
    private static async Task<TextWriter?> OpenContainerLogAsync(TextWriter error)
    {
        try
        {
            return new StreamWriter(File.Open("/proc/1/fd/1", FileMode.Open, FileAccess.Write, FileShare.ReadWrite))
            {
                AutoFlush = true,
            };
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // The quorum needs the wait more than the log.
            await error.WriteLineAsync($"failed to open the container's log: {failure.Message}");
            return null;
        }
    }

    private static async Task<Decision> WaitForShutdownAsync(StatefulSetScale scale, CancellationToken cancellationToken)
    {
        await scale.WaitForZeroAsync(cancellationToken);
        return new Decision(MayStop: true, "this server may be stopped, because the StatefulSet wants no pods");
    }

    private static async Task<string?> FindKeyProblemAsync(FailoverHttpClient server, CancellationToken cancellationToken)
    {
        var cluster = await server.GetAsync<VerdictView>("/cluster", cancellationToken);
        return cluster.KeyProblem is { } problem
            ? $"{cluster.Server} may have the last copy of its encryption key: {problem}"
            : null;
    }

    private static List<string> ListVoters(GroupView group) =>
        [.. group.Members.Where(static member => member.Votes).Select(static member => member.Id)];

    private async Task<Decision> PrepareAsync(ServerOptions options, ParseResult parsed, bool isForGood, StatefulSetScale? scale)
    {
        var (id, outage) = await WaitUntilSpareAsync();
        if (isForGood || (scale is not null && await IsScaledAwayAsync(scale, id)))
        {
            foreach (var group in await options.GroupsOfAsync(parsed, cancellationToken))
            {
                if (await RemoveAsync(id, group) is { } failure)
                {
                    return new Decision(MayStop: false, failure);
                }
            }
        }
        else if (outage is not null)
        {
            return new Decision(
                MayStop: false,
                $"{outage}, so it is unknown whether the next one needs {id}; see 'raftctl status' before you stop it");
        }
        else if (await FindFragileGroupAsync(id) is { } fragile)
        {
            return new Decision(
                MayStop: false,
                $"{fragile} is unavailable while {id} is stopped, because it has fewer than three voters; add a server first");
        }

        return new Decision(MayStop: true, $"{id} may be stopped");
    }

    /// <returns>The server's id, and the outage that ended the wait; null if the server is spare.</returns>
    private async Task<(string Id, string? Outage)> WaitUntilSpareAsync()
    {
        var outage = new Stopwatch();
        var wasSpare = false;
        while (true)
        {
            var cluster = await server.GetAsync<VerdictView>("/cluster", cancellationToken);
            var names = cluster.NeededBy;
            var groups = cluster.Groups.Where(group => names.Contains(group.Name)).ToList();
            if (groups.Count == 0 && wasSpare)
            {
                return (cluster.Server, null);
            }

            // The servers respond at different moments, and what they know of their links is up to a heartbeat timeout old.
            wasSpare = groups.Count == 0;
            if (wasSpare)
            {
                outage.Reset();
                await Task.Delay(Interval, cancellationToken);
                continue;
            }

            if (groups.Exists(static group => group.HasQuorum))
            {
                outage.Reset();
            }
            else if (outage.Elapsed >= MaxWaitWithoutQuorum)
            {
                return (cluster.Server, $"no quorum has returned for a minute in {string.Join(", ", names)}");
            }
            else
            {
                outage.Start();
            }

            await PauseAsync(cluster.Verdict);
        }
    }

    /// <summary>Returns a group that needs a server however long it waits, or null.</summary>
    private async Task<string?> FindFragileGroupAsync(string id)
    {
        foreach (var group in (await server.GetAsync<VerdictView>("/cluster", cancellationToken)).Groups)
        {
            var voters = ListVoters(group);
            if (voters.Count < 3 && voters.Contains(id))
            {
                return group.Name;
            }
        }

        return null;
    }

    /// <returns>Why the server has not been removed, or is not known to have been; null if it has.</returns>
    private async Task<string?> RemoveAsync(string id, string group)
    {
        // The response to a successful removal may be lost, and the server then has no leader to ask again. Its own configuration
        // proves nothing: an empty server is in none, and a leader's removal may never have reached the others.
        var absence = new MemberAbsence(id);
        var outage = new Stopwatch();
        while (true)
        {
            var view = await GetGroupAsync(group);
            if (absence.IsCommittedIn(view))
            {
                return null;
            }

            if (await RequestRemovalAsync(id, group) is not var (error, status))
            {
                return null;
            }

            if (status is HttpStatusCode.BadRequest or HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden)
            {
                return $"failed to remove {id} from {group}: {error}";
            }

            if (ListVoters(view) is [var voter] && voter == id)
            {
                return $"{id} is the last voter of {group}, whose data would go with it; add a server first";
            }

            if (view.Leader is not null)
            {
                outage.Reset();
            }
            else if (outage.Elapsed >= MaxWaitWithoutQuorum)
            {
                return $"{id} has found no leader of {group} for a minute, so it is unknown whether it is still a member; see "
                    + "'raftctl member list' on a server that stays";
            }
            else
            {
                outage.Start();
            }

            await PauseAsync($"{group}: {error}");
        }
    }

    /// <returns>The error, with the response's status if there was one; null if the server is no member any more.</returns>
    private async Task<(string Error, HttpStatusCode? Status)?> RequestRemovalAsync(string id, string group)
    {
        try
        {
            using var response = await server.SendAsync(
                HttpMethod.Delete, $"/groups/{group}/members/{id}", body: null, cancellationToken);
            var body = await FailoverHttpClient.ReadJsonAsync(response, cancellationToken);
            return body.FindError() is { Redundant: not true } refusal ? (refusal.Error, response.StatusCode) : null;
        }
        catch (HttpRequestException failure)
        {
            return (failure.Message, failure.StatusCode);
        }
    }

    /// <summary>Returns what the contacted server has learned about a group from all of its servers.</summary>
    private async Task<GroupView> GetGroupAsync(string name)
    {
        var cluster = await server.GetAsync<VerdictView>($"/cluster?group={name}", cancellationToken);
        return cluster.Groups.First(group => group.Name == name);
    }

    private async Task<bool> IsScaledAwayAsync(StatefulSetScale scale, string id)
    {
        if (!int.TryParse(id.Split('-')[^1], CultureInfo.InvariantCulture, out var ordinal))
        {
            throw new UsageException($"--stateful-set needs the pod's name as the server id, but that is '{id}'");
        }

        var replicas = await scale.ReadAsync(MaxWaitForKubernetes, cancellationToken);
        return replicas > 0 && replicas <= ordinal;
    }

    private async Task PauseAsync(string reason)
    {
        if (reason != _lastReason)
        {
            _lastReason = reason;
            await output.WriteLineAsync($"waiting: {reason}");
        }

        await Task.Delay(Interval, cancellationToken);
    }

    private sealed record Decision(bool MayStop, string Message);

    /// <summary>Decides from successive views of a group whether a configuration without a server has been committed.</summary>
    private sealed class MemberAbsence(string id)
    {
        // The end of the leader's log when its configuration first lacked the server. The removal is at or before it.
        private (long Term, long Index)? _seenAt;

        public bool IsCommittedIn(GroupView group)
        {
            var members = group.Members.ToDictionary(static member => member.Id);
            if (group is not { Leader: { } leader, Term: { } term } || members.ContainsKey(id)
                || members.GetValueOrDefault(leader)?.LastLogIndex is not { } lastIndex)
            {
                _seenAt = null;
                return false;
            }

            if (_seenAt is not { } seen || seen.Term != term)
            {
                seen = (term, lastIndex);
                _seenAt = seen;
            }

            return group.CommitIndex >= seen.Index;
        }
    }
}
