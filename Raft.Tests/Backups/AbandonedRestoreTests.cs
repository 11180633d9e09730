using Raft.Backups;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Backups;

/// <summary>Tests, in simulated time, how an erasure treats the upload of a restore.</summary>
[Trait("Category", LongTest.Category)]
public sealed class AbandonedRestoreTests
{
    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Erasure_discards_an_upload_only_if_it_is_idle(bool isRenewed)
    {
        bool? isErased = null;
        RestoreStatus? remaining = null;
        ScriptedCluster.Run(
            "ledger",
            async (cluster, service) =>
            {
                var id = (await service.Admin.RequestAsync<RestoreBegun>(new BeginRestore(100, 7))).RestoreId;
                var options = new BackupOptions { RetryTimeout = TimeSpan.FromSeconds(80) };
                var erasing = cluster.TryAsync(new BackupClient([service.Backup]).EraseDeletedAsync(options));
                while (isRenewed && !erasing.IsCompleted)
                {
                    await service.Admin.RequestAsync<RestoreBlockAccepted>(new RestoreBlock(id, 100, new byte[1]));
                    await cluster.DelayAsync(TimeSpan.FromSeconds(10));
                }

                isErased = await erasing;
                remaining = (await service.Admin.RequestAsync<RaftStatus>(new GetStatus())).Restore;
                await service.Admin.RequestAsync<RestoreCancelled>(new CancelRestore(id));
            },
            seconds: 80);

        Assert.Equal(!isRenewed, isErased);
        Assert.Equal(isRenewed, remaining is not null);
    }
}
