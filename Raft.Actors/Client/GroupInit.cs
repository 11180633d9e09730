using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node.Services.Restore;

namespace Raft.Actors.Client;

/// <summary>Ends the wait of new groups (docs/internals/membership.md, A new group waits).</summary>
internal static class GroupInit
{
    private static readonly TimeSpan OpenPollInterval = TimeSpan.FromMilliseconds(20);
    private static readonly TimeSpan CheckPollInterval = TimeSpan.FromMilliseconds(200);

    /// <summary>Checks all groups that wait, and then opens them. Returns their names.</summary>
    /// <exception cref="RaftRequestException">A check has failed, or a group has no leader.</exception>
    public static async Task<IReadOnlyList<string>> RunAsync(
        IEnumerable<RaftClient> groups, InitOptions options, CancellationToken cancellationToken)
    {
        var waiting = new List<(RaftClient Client, GroupIdentity Identity)>();
        foreach (var client in groups)
        {
            // This waits for the leader of a group that has just started.
            var leaders = await client.RequestAsync<ConfigurationInfo>(new ChangePhase(default), null, cancellationToken)
                .ConfigureAwait(false);
            if (leaders.Phase is { } phase && PhaseRules.FindRefusal(phase.Current, GroupAction.Init) is { } reason)
            {
                throw new RaftRequestException(new ConfigurationRefused($"in {client.Settings.Group}, {reason}"));
            }

            if (leaders.Configuration.IsWaiting)
            {
                await CheckAsync(client, leaders.Configuration, options, cancellationToken).ConfigureAwait(false);
                waiting.Add((client, leaders.Configuration.Identity));
            }
        }

        foreach (var (opened, (client, identity)) in waiting.Index())
        {
            try
            {
                await OpenAsync(client, new ChangePhase(identity), client.Settings.Timeout, cancellationToken)
                    .ConfigureAwait(false);
            }
            catch (RaftRequestException failed) when (opened > 0 && failed.Outcome == RaftOutcome.NotDone)
            {
                var reason = $"earlier groups were initialized, but not {client.Settings.Group}, so repeat it: {failed.Message}";
                throw new RaftRequestException(new DeadlineExceeded(RaftOutcome.Unknown, Attempts: 1, reason), failed);
            }
        }

        return [.. waiting.Select(static group => group.Client.Settings.Group)];
    }

    /// <summary>Lets a group serve, with no checks but its leader's.</summary>
    /// <exception cref="RaftRequestException">No leader has committed that in time, or the group was replaced.</exception>
    public static async Task OpenAsync(
        RaftClient client, ChangePhase request, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var startedAt = client.Time.GetTimestamp();
        while (client.Time.GetElapsedTime(startedAt) < timeout)
        {
            var info = await client.RequestAsync<ConfigurationInfo>(request, timeout, cancellationToken)
                .ConfigureAwait(false);
            if (info.Configuration.Identity != request.Open)
            {
                throw new RaftRequestException(new ConfigurationRefused("a new group has replaced it meanwhile; begin again"));
            }

            if (info is { IsCommitted: true, Configuration.IsWaiting: false })
            {
                return;
            }

            await client.Time.DelayAsync(OpenPollInterval, cancellationToken).ConfigureAwait(false);
        }

        throw new RaftRequestException(
            new DeadlineExceeded(RaftOutcome.Unknown, Attempts: 1, "its leader has committed no change of the configuration"));
    }

    /// <summary>Returns why a group must not be opened, or null. An <see cref="Unavailable"/> may soon be outdated.</summary>
    /// <param name="members">The status of each member; null if it has not responded as a member of this waiting group.</param>
    /// <param name="options">The checks to skip.</param>
    public static RaftFailure? FindObstacle(IReadOnlyList<(ServerId Id, RaftStatus? Status)> members, InitOptions options)
    {
        var archives = members.Select(static member => member.Status?.Archive).OfType<ArchiveStatus>()
            .Where(archive => archive.NotArchived is null && !options.IgnoreArchive)
            .ToList();
        if (archives.Find(static archive => archive.HasPredecessor == true) is { } earlier)
        {
            return new ConfigurationRefused(earlier.Problem ?? PhaseRules.Waits);
        }

        foreach (var (id, status) in options.Force ? [] : members)
        {
            if (status is null)
            {
                return new Unavailable($"{id} has not reported its directory; start it, or add --force");
            }

            if (status.NewGroup is { EphemeralKind: { } kind, Directory: var directory })
            {
                return new ConfigurationRefused(
                    $"{id} would lose its data at a restart, because {directory} is in {kind}. Set raft.storage.directory to a "
                    + "volume, or add --force");
            }

            if (status.NewGroup?.Sharers.FirstOrDefault(other => members.Any(member => member.Id.Value == other)) is { } sharer)
            {
                return new ConfigurationRefused(
                    $"{id} and {sharer} keep their journals in one database, whose loss they would not survive. Give each its "
                    + "own in raft.storage.connection-string, with an empty directory, or add --force");
            }
        }

        return archives is [var first, ..] && !archives.Exists(static archive => archive.HasPredecessor == false)
            ? new Unavailable(first.Problem ?? "its store has not been listed yet")
            : null;
    }

    private static async Task CheckAsync(
        RaftClient client, Configuration configuration, InitOptions options, CancellationToken cancellationToken)
    {
        var startedAt = client.Time.GetTimestamp();
        while (true)
        {
            var members = new List<(ServerId Id, RaftStatus? Status)>();
            foreach (var server in configuration.Servers.Where(static server => server.Suffrage == Suffrage.Voter))
            {
                var status = await AskAsync(client, server.Address, cancellationToken).ConfigureAwait(false);
                members.Add((server.Id, status?.Identity == configuration.Identity ? status : null));
            }

            // The group may need no init, or another operator was faster.
            var isOpen = members.Exists(
                static member => member.Status is { Configuration: { IsEmpty: false, IsWaiting: false } });
            if (isOpen || FindObstacle(members, options) is not { } obstacle)
            {
                return;
            }

            if (obstacle is not Unavailable || client.Time.GetElapsedTime(startedAt) >= client.Settings.Timeout)
            {
                throw new RaftRequestException(obstacle);
            }

            await client.Time.DelayAsync(CheckPollInterval, cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Returns the status of the server at an address, whatever its cluster; null if it does not respond.</summary>
    public static async Task<RaftStatus?> AskAsync(RaftClient client, string address, CancellationToken cancellationToken)
    {
        try
        {
            var request = new AddressedRequest(address, new GetStatus());
            return await client.Actor.AskRemoteAsync(request, client.Settings.AttemptTimeout, cancellationToken)
                .ConfigureAwait(false) as RaftStatus;
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }
}
