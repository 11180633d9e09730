using Raft.Actors.Common.Dispatch;

namespace Raft.Actors.Client;

/// <summary>
/// Asks the replicas whether a restored state works and fits. Servers differ in their builds, heaps and disks, so one refusal
/// stops the restore. A server that is down does not, as long as a majority of the voters agrees.
/// </summary>
/// <param name="timeout">How long to wait without progress.</param>
/// <param name="cancellationToken">Cancels the waits.</param>
internal sealed class RestoreChecks(TimeSpan timeout, CancellationToken cancellationToken)
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);
    private static readonly TimeSpan AttemptTimeout = TimeSpan.FromSeconds(15);

    // A state machine may be busy for long, so its node is probed first. A dead server then does not cost the whole timeout.
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(3);

    private ImmutableDictionary<(string Address, long DiskBytes), long> _neededBytes = [];

    /// <summary>Whether the operator has accepted any <see cref="RestorePrepared.Doubt"/>.</summary>
    public bool AcceptsChangedTypes { get; init; }

    /// <summary>Requires room for a group's state, in addition to the groups that were checked before.</summary>
    /// <returns>The size of the largest command that all replicas accept, and whether the group may have data.</returns>
    /// <exception cref="RaftRequestException">A replica refused, or no majority responded.</exception>
    public async Task<(int MaxCommandBytes, bool HasData)> RequireRoomAsync(RaftClient client, CheckRestore check)
    {
        var rooms = await AskAllAsync<RestoreRoom>(client, check).ConfigureAwait(false);
        foreach (var (server, room) in rooms)
        {
            var needed = ImmutableInterlocked.AddOrUpdate(
                ref _neededBytes, (server.Address, room.DiskBytes), room.NeededBytes, (_, sum) => sum + room.NeededBytes);
            if (room.AvailableBytes is { } available && needed > available)
            {
                throw Refused(
                    $"server {server.Id} needs about {needed} bytes of disk space, but has {Math.Max(0, available)} beyond its "
                    + "reserve. Enlarge the disk, or restore fewer groups at a time");
            }
        }

        var responses = rooms.ConvertAll(static replica => replica.Response);
        return (responses.Min(static room => room.MaxCommandBytes), responses.Exists(static room => !room.IsUnused));
    }

    /// <summary>Waits until the replicas have built the state of a complete upload.</summary>
    /// <exception cref="RaftRequestException">A replica refused, or no majority responded.</exception>
    public async Task PrepareAsync(RaftClient client, long restoreId)
    {
        var replicas = await AskAllAsync<RestorePrepared>(client, new PrepareRestore(restoreId)).ConfigureAwait(false);
        foreach (var (server, prepared) in replicas)
        {
            if (prepared.Doubt is { } doubt && !AcceptsChangedTypes)
            {
                throw Refused(
                    $"the release on server {server.Id} could not be deployed on this backup ({doubt}). Restore it into a "
                    + "release that fits. Or, to hide the data that this release lacks, and to read the defaults of what the "
                    + "backup lacks, add --accept-changed-types (RestoreOptions.AcceptsChangedTypes in code)");
            }
        }
    }

    private static RaftRequestException Refused(string reason) => new(new RestoreRefused(reason, RaftOutcome.NotDone));

    private async Task<List<(Server Server, T Response)>> AskAllAsync<T>(RaftClient client, IRaftRequest request)
    {
        var startedAt = client.Time.GetTimestamp();
        while (true)
        {
            var members = await client.GetCurrentConfigurationAsync(timeout, cancellationToken).ConfigureAwait(false);
            var responses = await Task.WhenAll(members.Servers.Select(server => PollAsync(client, server, members, request)))
                .ConfigureAwait(false);
            var agreed = new List<(Server Server, T Response)>();
            var failures = new List<string>();
            foreach (var (server, response) in members.Servers.Zip(responses))
            {
                switch (response)
                {
                    case RestoreRefused refused:
                        throw new RaftRequestException(refused with { Reason = $"on server {server.Id}, {refused.Reason}" });
                    case T expected:
                        agreed.Add((server, expected));
                        break;
                    default:
                        failures.Add($"{server.Id}: {(response as RaftFailure)?.Message ?? response.ToString()}");
                        break;
                }
            }

            if (Quorum.IsReached(agreed.Count(replica => members.IsVoter(replica.Server.Id)), members.Voters.Length))
            {
                return agreed;
            }

            if (client.Time.GetElapsedTime(startedAt) >= timeout)
            {
                throw Refused($"no majority of the voters could check it ({string.Join("; ", failures)})");
            }

            await Task.Delay(PollInterval, client.Time, cancellationToken).ConfigureAwait(false);
        }
    }

    private async Task<object> PollAsync(RaftClient client, Server server, Configuration members, IRaftRequest request)
    {
        // A server that is short of memory pauses for seconds to collect garbage, and its refusal matters most.
        var hasResponded = _neededBytes.Keys.Any(disk => disk.Address == server.Address);
        var probeTimeout = hasResponded ? AttemptTimeout : ProbeTimeout;
        object? response = null;
        RestorePreparing? progress = null;
        var advancedAt = client.Time.GetTimestamp();
        do
        {
            if (response is null && await ProbeAsync(client, server, members, probeTimeout).ConfigureAwait(false) is { } absence)
            {
                return new Unavailable(absence);
            }

            response = await AskAsync(client, server, request, AttemptTimeout).ConfigureAwait(false);
            if (response is not (null or RestorePreparing))
            {
                return response;
            }

            if (response is RestorePreparing current && current != progress)
            {
                progress = current;
                advancedAt = client.Time.GetTimestamp();
            }

            await Task.Delay(PollInterval, client.Time, cancellationToken).ConfigureAwait(false);
        }
        while (client.Time.GetElapsedTime(advancedAt) < timeout);

        return new Unavailable($"it made no progress for {timeout.TotalSeconds:0} s");
    }

    /// <summary>Returns why a member cannot be asked; null if it can.</summary>
    private async Task<string?> ProbeAsync(RaftClient client, Server server, Configuration members, TimeSpan limit)
    {
        if (await AskAsync(client, server, new GetStatus(), limit).ConfigureAwait(false) is not RaftStatus status)
        {
            return "it is not running, or cannot be reached";
        }

        var isMember = status.ServerId == server.Id && (status.Identity.IsNone || status.Identity == members.Identity);
        return isMember ? null : "another server responds at its address";
    }

    /// <summary>Sends a request once, and returns null if there is no response in time.</summary>
    private async Task<object?> AskAsync(RaftClient client, Server server, IRaftRequest request, TimeSpan limit)
    {
        try
        {
            return await client.Actor.AskRemoteAsync(new AddressedRequest(server.Address, request), limit, cancellationToken)
                .ConfigureAwait(false);
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }
}
