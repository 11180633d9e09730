using Raft.Partitions;

namespace Raft.Tests.Partitions;

/// <summary>The waits of tests that repair partitions on servers that have just started.</summary>
internal static class Repairs
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(2);

    /// <summary>Repeats a request while it is refused, as it is until the servers have started their replicas.</summary>
    public static async Task<PartitionMap> RetryAsync(Func<Task<PartitionMap>> request)
    {
        using var deadline = new CancellationTokenSource(WaitTimeout);
        while (true)
        {
            try
            {
                return await request();
            }
            catch (RaftRequestException) when (!deadline.IsCancellationRequested)
            {
                await Task.Delay(100);
            }
        }
    }

    /// <summary>Waits until a partition is recovered, and has the given number of voters that have caught up.</summary>
    public static async Task AwaitReplicasAsync(PartitionClient client, int id, int count)
    {
        using var deadline = new CancellationTokenSource(WaitTimeout);
        PartitionReport report;
        do
        {
            report = await client.GetStatusAsync(deadline.Token);
        }
        while (report.Map.Find(id) is not { IsRecovering: false } partition || partition.Replicas.Length != count
            || !report.Partitions.Single(status => status.Id == id).Behind.IsEmpty);
    }
}
