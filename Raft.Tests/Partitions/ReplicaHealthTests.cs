using Akka.Actor.Dsl;
using Raft.Partitions;
using Raft.Partitions.Messages;
using Raft.Partitions.Serving;
using Raft.Settings;
using Raft.Tests.Actors.Client;

namespace Raft.Tests.Partitions;

/// <summary>Tests the health checks of a server's replicas, with a stubbed partition map and replica.</summary>
public sealed class ReplicaHealthTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);
    private static readonly ServerId Self = new("n1");

    [Theory]
    [InlineData("n2 n3 removed-1", null)]
    [InlineData("n2 removed-1 removed-2", "most replicas of these partitions are on removed servers: 1")]
    [InlineData("n1 n2 n3", "the replicas of these partitions do not respond or know no leader: 1")]
    public async Task Replication_health_reports_stranded_partitions_and_failed_local_replicas(string replicas, string? expected)
    {
        using var system = ActorSystem.Create("health", "akka { loglevel = OFF, stdout-loglevel = OFF }");
        var health = CreateHealth(system, replicas, new Unavailable("its journal has failed"));

        var reason = await health.FindReplicationProblemAsync(Timeout, CancellationToken.None);

        Assert.Equal(expected, reason?.Split(';')[0]);
    }

    [Theory]
    [InlineData(false, null)]
    [InlineData(true, "the replica of partition 1 needs a restart: its state machine is blocked")]
    public async Task Liveness_fails_only_for_a_replica_that_needs_a_restart(bool needsRestart, string? expected)
    {
        using var system = ActorSystem.Create("health", "akka { loglevel = OFF, stdout-loglevel = OFF }");
        var status = new RaftStatus(
            "notes.p1", Self, RaftRole.Follower, 5, Self, default, null, 1, 1, 1, 1, 5, 1, Configuration.Empty, 0, null, [])
        {
            Lagging = "its state machine is blocked",
            NeedsRestart = needsRestart,
        };

        var reason = await CreateHealth(system, "n1 n2 n3", status).FindLivenessProblemAsync(Timeout, CancellationToken.None);

        Assert.Equal(expected, reason);
    }

    [Fact]
    public async Task Refused_release_stays_unready_while_its_bad_row_moves_to_a_partition_that_has_passed()
    {
        using var system = ActorSystem.Create("health", "akka { loglevel = OFF, stdout-loglevel = OFF }");
        var partition = new Partition(1) { Replicas = ["n1"], IsBootstrapped = true };
        var map = new PartitionMap { Partitions = [partition, partition with { Id = 2 }], Owners = [1, 2] };
        var fit = Statuses.Of("n1", RaftRole.Follower, 1);
        var unproven = fit with { IsReleaseUnproven = true, ReleaseConflict = "a row is bad" };
        RaftStatus[] statuses = [fit, unproven with { IsReleaseRefused = true }, fit];
        foreach (var id in Enumerable.Range(0, statuses.Length))
        {
            system.ActorOf(
                actor => actor.ReceiveAny((request, context) => context.Sender.Tell(Respond(id, request))),
                $"raft-{Partition.GroupOf("notes", id)}");
        }

        var health = new ReplicaHealth(system, new RaftSettings { Group = "notes", ServerId = Self });
        Assert.Equal("in partition 1, a row is bad", await FindProblemAsync());

        map = map with { Move = new SlotMove(1, 1, 2, [0], IsCommitted: null) };
        statuses[1] = fit;
        Assert.Contains("moving", await FindProblemAsync());

        map = map with { Move = null };
        statuses[2] = unproven;
        Assert.Equal("in partition 2, a row is bad", await FindProblemAsync());

        statuses[2] = fit;
        Assert.Null(await FindProblemAsync());

        Task<string?> FindProblemAsync() => health.FindReadinessProblemAsync(Timeout, CancellationToken.None);

        object Respond(int id, object request) =>
            request is GetStatus ? statuses[id] : new ReadResult(1, PartitionJson.Write(new MapResult(map)));
    }

    private static ReplicaHealth CreateHealth(ActorSystem system, string replicas, object replicaResponse)
    {
        var map = new PartitionMap
        {
            Servers = [.. replicas.Split(' ').Select(static id => new PartitionServer(id, id) { IsMember = id[0] == 'n' })],
            Partitions = [new Partition(1) { Replicas = [.. replicas.Split(' ')], IsBootstrapped = true }],
            Owners = [1],
        };
        Respond("raft-notes", new ReadResult(1, PartitionJson.Write(new MapResult(map))));
        Respond("raft-notes.p1", replicaResponse);
        return new ReplicaHealth(system, new RaftSettings { Group = "notes", ServerId = Self });

        void Respond(string name, object response) =>
            system.ActorOf(actor => actor.ReceiveAny((_, context) => context.Sender.Tell(response)), name);
    }
}
