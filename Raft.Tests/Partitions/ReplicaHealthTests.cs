using Akka.Actor.Dsl;
using Raft.Partitions;
using Raft.Partitions.Messages;
using Raft.Partitions.Serving;
using Raft.Settings;

namespace Raft.Tests.Partitions;

/// <summary>Tests the replication health check of a server that runs no replicas, with a stubbed partition map.</summary>
public sealed class ReplicaHealthTests
{
    [Theory]
    [InlineData("n2 n3 removed-1", null)]
    [InlineData("n2 removed-1 removed-2", "most replicas of these partitions are on removed servers: 1")]
    [InlineData("n1 n2 n3", "the replicas of these partitions do not respond or know no leader: 1")]
    public async Task Replication_health_reports_stranded_partitions_and_failed_local_replicas(string replicas, string? expected)
    {
        var map = new PartitionMap
        {
            Servers = [.. replicas.Split(' ').Select(static id => new PartitionServer(id, id) { IsMember = id[0] == 'n' })],
            Partitions = [new Partition(1) { Replicas = [.. replicas.Split(' ')], IsBootstrapped = true }],
            Owners = [1],
        };
        using var system = ActorSystem.Create("health", "akka { loglevel = OFF, stdout-loglevel = OFF }");
        Respond("raft-notes", new ReadResult(1, PartitionJson.Write(new MapResult(map))));
        Respond("raft-notes.p1", new Unavailable("its journal has failed"));
        var health = new ReplicaHealth(system, new RaftSettings { Group = "notes", ServerId = new ServerId("n1") });

        var reason = await health.FindReplicationProblemAsync(TimeSpan.FromMinutes(1), CancellationToken.None);

        Assert.Equal(expected, reason?.Split(';')[0]);

        void Respond(string name, object response) =>
            system.ActorOf(actor => actor.ReceiveAny((_, context) => context.Sender.Tell(response)), name);
    }
}
