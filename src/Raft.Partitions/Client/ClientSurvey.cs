using Raft.Actors.Common.Dispatch;
using Raft.Partitions.Planning;

namespace Raft.Partitions.Client;

/// <summary>
/// Polls the status of all replicas from a client. It polls twice, because load and lag are computed from the difference
/// between two reports.
/// </summary>
internal static class ClientSurvey
{
    private static readonly TimeSpan RoundDuration = TimeSpan.FromSeconds(1);

    public static async Task<Survey> RunAsync(
        GroupAccess groups, PartitionMap map, TimeProvider time, CancellationToken cancellationToken)
    {
        var survey = new Survey(TimeSpan.Zero);
        var startedAt = time.GetTimestamp();
        await Task.WhenAll(AskAllAsync(), Task.Delay(RoundDuration, time, cancellationToken)).ConfigureAwait(false);
        await AskAllAsync().ConfigureAwait(false);
        return survey;

        async Task AskAllAsync()
        {
            var askedAt = time.GetElapsedTime(startedAt);
            var responses = Survey.ReplicasOf(map).Select(replica => AskAsync(replica.Partition, replica.Address));
            foreach (var (partition, response) in await Task.WhenAll(responses).ConfigureAwait(false))
            {
                if (response is RaftStatus status)
                {
                    survey.Record(partition, status);
                }
            }

            survey.EndRound(map, askedAt);
        }

        async Task<(int Partition, object? Response)> AskAsync(int partition, string address)
        {
            try
            {
                var replica = groups.Resolve(partition, address);
                return (
                    partition,
                    await replica.AskRemoteAsync(new GetStatus(), RoundDuration, cancellationToken).ConfigureAwait(false));
            }
            catch (AskTimeoutException)
            {
                return (partition, null);
            }
        }
    }
}
