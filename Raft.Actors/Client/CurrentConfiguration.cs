namespace Raft.Actors.Client;

/// <summary>
/// Reads a group's members for a caller that must reach them all. <see cref="GetConfiguration"/> is not enough for that, because
/// any server may respond: one that lags, a deposed leader, or one that waits to be added and so knows no members.
/// </summary>
internal static class CurrentConfiguration
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Returns a configuration with every change that was committed before the call.</summary>
    /// <exception cref="RaftRequestException">The group has no leader, or no server with its log responded in time.</exception>
    public static async Task<Configuration> GetCurrentConfigurationAsync(
        this RaftClient client, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var startedAt = client.Time.GetTimestamp();
        while (true)
        {
            var leader = await client.RequestAsync<LeaderVerified>(new VerifyLeader(), timeout, cancellationToken)
                .ConfigureAwait(false);

            // Status requests rotate through the servers. Only one that has this leader's log has all committed configurations.
            var status = await client.RequestAsync<RaftStatus>(new GetStatus(), timeout, cancellationToken).ConfigureAwait(false);
            if (status.LastLogTerm == leader.Term && status.LastLogIndex >= leader.CommitIndex)
            {
                return status.Configuration;
            }

            if (client.Time.GetElapsedTime(startedAt) >= timeout)
            {
                throw new RaftRequestException(new Unavailable("only servers that lack the leader's log have named the members"));
            }

            await Task.Delay(PollInterval, client.Time, cancellationToken).ConfigureAwait(false);
        }
    }
}
