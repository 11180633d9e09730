using Akka.Hosting;
using Raft.Actors.Health;

namespace Raft.Hosting;

/// <summary>From where on the health checks of a server say that something is wrong.</summary>
public sealed record RaftHealthOptions
{
    /// <summary>How many bytes the disk of the journal and the snapshots must have left; 1 GiB by default.</summary>
    public long MinFreeBytes { get; init; } = HealthLimits.Default.FreeBytes;

    /// <summary>How many entries a follower or the state machine may be behind; 10,000 by default.</summary>
    public long MaxLag { get; init; } = HealthLimits.Default.Lag;

    /// <summary>How old the newest snapshot may be when another one is due; 10 minutes by default.</summary>
    public TimeSpan MaxSnapshotAge { get; init; } = HealthLimits.Default.SnapshotAge;

    /// <summary>How long the server may take to answer a check; 2 s by default.</summary>
    public TimeSpan Patience { get; init; } = TimeSpan.FromSeconds(2);
}

/// <summary>Health checks of servers, for ASP.NET Core and whoever asks .NET's HealthCheckService.</summary>
public static class RaftHealthExtensions
{
    /// <summary>
    /// Adds the checks of a server to those of the process; <c>services.AddHealthChecks()</c> makes them run. Each has a tag, by
    /// which you choose what an address answers:
    /// <list type="bullet">
    /// <item><c>live</c> is unhealthy if only a restart of the process can help. It does not depend on a quorum.</item>
    /// <item><c>ready</c> is unhealthy while the server serves nobody or knows no leader.</item>
    /// <item><c>disk</c>, <c>replication</c>, <c>snapshots</c> and <c>integrity</c> are degraded if somebody should look.</item>
    /// </list>
    /// </summary>
    /// <param name="builder">The builder of the actor system, which also starts the server (<c>WithRaft</c>).</param>
    /// <param name="group">The group's name; null: the one that <c>raft.group</c> names.</param>
    /// <param name="options">From where on something is wrong; null: the defaults.</param>
    public static AkkaConfigurationBuilder WithRaftHealthChecks(
        this AkkaConfigurationBuilder builder, string? group = null, RaftHealthOptions? options = null)
    {
        ArgumentNullException.ThrowIfNull(builder);
        return Add(builder, group, options ?? new RaftHealthOptions(), static system => system);
    }

    /// <summary>Adds the checks of a server that may run in another actor system than the builder's.</summary>
    internal static AkkaConfigurationBuilder Add(
        AkkaConfigurationBuilder builder, string? group, RaftHealthOptions options, Func<ActorSystem, ActorSystem> systemOfServer)
    {
        foreach (var check in ServerCheck.AllOf(group, options))
        {
            builder.WithHealthCheck(
                check.Name,
                (application, _, cancellation) => check.RunAsync(systemOfServer(application), cancellation),
                check.Failure,
                [check.Tag]);
        }

        return builder;
    }
}
