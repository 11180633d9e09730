using System.Diagnostics;
using Raft.Partitions.Model;
using Raft.Partitions.Planning;

namespace Raft.Partitions.Client;

/// <summary>
/// Polls the status of all replicas from a client. It polls twice, because load and lag are computed from the difference
/// between two reports.
/// </summary>
internal static class ClientSurvey
{
    private static readonly TimeSpan Round = TimeSpan.FromSeconds(1);

    public static async Task<Survey> TakeAsync(GroupAccess groups, PartitionMap map, CancellationToken cancellation)
    {
        var (survey, clock) = (new Survey(TimeSpan.Zero), Stopwatch.StartNew());
        await Task.WhenAll(AskAllAsync(), Task.Delay(Round, cancellation)).ConfigureAwait(false);
        await AskAllAsync().ConfigureAwait(false);
        return survey;

        async Task AskAllAsync()
        {
            var askedAt = clock.Elapsed;
            var answers = Survey.ReplicasOf(map).Select(replica => AskAsync(replica.Partition, replica.Address));
            foreach (var (partition, answer) in await Task.WhenAll(answers).ConfigureAwait(false))
            {
                if (answer is RaftStatus status)
                {
                    survey.Note(partition, status);
                }
            }

            survey.EndRound(map, askedAt);
        }

        async Task<(int Partition, object? Answer)> AskAsync(int partition, string address)
        {
            try
            {
                var replica = groups.Resolve(partition, address);
                return (partition, await replica.Ask<object>(new GetStatus(), Round, cancellation).ConfigureAwait(false));
            }
            catch (AskTimeoutException)
            {
                return (partition, null);
            }
        }
    }
}
