using Akka.Persistence;
using Raft.Hosting;
using Raft.Persistence;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;
using Raft.Tests.Infrastructure;
using Raft.Tests.Persistence.Migration;

namespace Raft.Tests.Persistence.Journal;

/// <summary>Tests persistent actors that outlive a restore of their group.</summary>
public sealed class RestoredEntityTests
{
    private const string Outdated = "recovered before its group was restored";

    [Fact]
    public async Task Idle_entity_is_stopped_after_each_restore_but_a_later_one_keeps_running()
    {
        await using SingleEntityServer server = new();
        await using var application = new Application(server.System);
        var file = server.Directory["backup.raftbackup"];
        var entity = await application.StartAsync("ann");
        await entity.WriteAsync("a");
        await server.System.Runtime.Backups.WriteAsync(file);

        for (var restores = 0; restores < 2; restores++)
        {
            await entity.WriteAsync("wrong");
            var stopped = entity.Actor.WatchAsync();
            await server.System.RestoreAsync(file);
            entity = await application.StartAsync("ann");

            await stopped.WaitAsync(TimeSpan.FromSeconds(20));
            Assert.Equal(["a"], await entity.StateAsync());
        }
    }

    [Fact]
    public async Task Entity_that_outlives_a_restore_changes_nothing_even_if_the_sequence_numbers_match()
    {
        await using SingleEntityServer server = new();
        await using var application = StartWithoutWatcher(server);
        var file = server.Directory["backup.raftbackup"];
        var old = await application.StartAsync("ann");
        await old.WriteAsync("a");
        await old.SaveAsync("state a");
        await server.System.Runtime.Backups.WriteAsync(file);
        await old.WriteAsync("wrong");
        await server.System.RestoreAsync(file);
        var fresh = await application.StartAsync("ann");
        await fresh.WriteAsync("b");

        await old.RunAsync<LoadSnapshotResult>(static actor => actor.LoadSnapshot("ann", SnapshotSelectionCriteria.Latest, 9));
        Exception[] failures =
        [
            (await old.RunAsync<SaveSnapshotFailure>(static actor => actor.SaveSnapshot("state wrong"))).Cause,
            (await old.RunAsync<DeleteSnapshotFailure>(static actor => actor.DeleteSnapshot(1))).Cause,
            (await old.RunAsync<DeleteSnapshotsFailure>(static actor => actor.DeleteSnapshots(new(9)))).Cause,
            (await old.RunAsync<DeleteMessagesFailure>(static actor => actor.DeleteMessages(2))).Cause,
            (await old.RunAsync<DeleteMessagesFailure>(static actor => actor.DeleteMessages(0))).Cause,
            (await application.Plugins.SnapshotStoreFor(RaftPersistence.SnapshotPlugin).Ask<SaveSnapshotFailure>(
                new SaveSnapshot(new SnapshotMetadata("ann", 2, DateTime.UtcNow), "of a task"), EntityGroup.WaitTimeout)).Cause,
            await old.ExpectFailedWriteAsync("after wrong"),
        ];

        Assert.All(failures, static failure => Assert.Contains(Outdated, failure.Message, StringComparison.Ordinal));
        Assert.Equal(["state a", "b"], await application.RecoverAsync("ann"));
        await fresh.SaveAsync("state b");
        await fresh.DeleteAsync(2);
    }

    [Fact]
    public async Task Entity_that_recovered_in_an_empty_group_cannot_write_after_a_restore()
    {
        await using SingleEntityServer server = new();
        await using var application = StartWithoutWatcher(server);
        var file = server.Directory["backup.raftbackup"];
        var old = await application.StartAsync("ann");
        await server.System.Runtime.Backups.WriteAsync(file);

        await server.System.RestoreAsync(file);

        Assert.Contains(Outdated, (await old.ExpectFailedWriteAsync("a")).Message, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [Trait("Category", LongTest.Category)]
    public async Task Recovery_fails_if_the_group_is_restored_between_two_of_its_reads(int pagesBeforeRestore)
    {
        using var backups = new TemporaryDirectory();
        using var directories = new EntityGroup(3, string.Empty);
        await directories.InitializeAsync();
        await using var group = directories;
        await using var proxy = new FaultInjectingProxy(group, "page-bytes = 1KiB");
        await (await proxy.Application.StartAsync("ann")).WriteAsync(new string('a', 900), new string('b', 900));
        await group[0].Runtime.Backups.WriteAsync(backups["backup.raftbackup"]);
        var isHeld = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        proxy.Drops = request =>
        {
            var isDropped = request is ReadHistory read && read.From > pagesBeforeRestore;
            _ = isDropped && isHeld.TrySetResult();
            return isDropped;
        };
        var actor = proxy.Application.System.ActorOf(Props.Create<ListActor>("ann", Recovery.Default));
        var stopped = actor.WatchAsync();
        await isHeld.Task.WaitAsync(EntityGroup.WaitTimeout);

        await group[0].RestoreAsync(backups["backup.raftbackup"]);
        proxy.Heal();

        await stopped.WaitAsync(EntityGroup.WaitTimeout);
        Assert.Equal(2, (await proxy.Application.RecoverAsync("ann")).Length);
    }

    /// <summary>Starts an application that learns of a restore only an hour later.</summary>
    private static Application StartWithoutWatcher(SingleEntityServer server)
    {
        var settings = server.System.SettingsWith("resend-after = 1h, write-timeout = 2h, read-timeout = 2h");
        var client = new EntityClient(settings, server.System.Client, [], server.System.ActorSystem.Scheduler);
        return new Application(server.System.StoreWith(client));
    }
}
