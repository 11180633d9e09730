using Akka.Actor;
using Akka.Configuration;
using Akka.Coordination;
using Akka.Hosting;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Raft.Actors.Settings;
using Raft.Hosting;

namespace Raft.Cluster.Leases;

/// <summary>Adds a lease's settings and its health check to the application's actor system.</summary>
internal class LeaseFeature(string name, RaftLeaseOption lease) : RaftFeature(name)
{
    public override bool RequiresAkkaHosting => true;

    protected string ConfigPath => lease.ConfigPath;

    public override void Validate(RaftBuilder builder, Config settings)
    {
        var group = builder.Locks?.Group
            ?? throw new RaftConfigurationException($"{Name} stores its lease in the builder's lock group; call AddLocks too.");
        if (!settings.GetBoolean("raft.client-only"))
        {
            LeaseGroup.ValidateOperationTimeout(ConfigPath, lease.OperationTimeout, RaftSettings.Create(settings, group));
        }
    }

    public override void Configure(AkkaConfigurationBuilder application, Config settings)
    {
        lease.Apply(application);
        application.WithHealthCheck(
            $"raft-lease {ConfigPath[(ConfigPath.LastIndexOf('.') + 1)..]}",
            (system, _, cancellationToken) => CheckHealthAsync(system, cancellationToken),
            HealthStatus.Unhealthy,
            ["raft", "ready"]);
    }

    private async Task<HealthCheckResult> CheckHealthAsync(ActorSystem system, CancellationToken cancellationToken)
    {
        var localAddress = ((ExtendedActorSystem)RaftRuntime.Of(system).ActorSystem).Provider.DefaultAddress.ToString();
        try
        {
            var probe = LeaseProvider.Get(system).GetLease($"{localAddress} {ConfigPath} health", ConfigPath, localAddress);
            var isHeld = await probe.Acquire().WaitAsync(cancellationToken).ConfigureAwait(false);
            await probe.Release().WaitAsync(cancellationToken).ConfigureAwait(false);
            return isHeld
                ? HealthCheckResult.Healthy("Acquired and released a lease")
                : HealthCheckResult.Degraded($"Another process at {localAddress} holds this process's lease");
        }
        catch (LeaseException failure)
        {
            return HealthCheckResult.Unhealthy(failure.Message, failure);
        }
    }
}

/// <summary>
/// Configures the split brain resolver to use a Raft lease. The lease lasts long enough for both sides of a network partition
/// to make their downing decisions, one after the other.
/// </summary>
internal sealed class SplitBrainResolverFeature(string? role) : LeaseFeature(
    nameof(LeaseExtensions.AddSplitBrainResolver),
    new RaftLeaseOption("raft-split-brain-resolver")
    {
        TimeToLive = TimeSpan.FromMinutes(2),
        RenewalInterval = TimeSpan.FromSeconds(12),
        OperationTimeout = TimeSpan.FromSeconds(15),
    })
{
    public override void Configure(AkkaConfigurationBuilder application, Config settings)
    {
        base.Configure(application, settings);
        application
            .AddHocon(
                $$"""
                akka.cluster {
                  downing-provider-class = "Akka.Cluster.SBR.SplitBrainResolverProvider, Akka.Cluster"
                  split-brain-resolver {
                    active-strategy = lease-majority
                    lease-majority { lease-implementation = "{{ConfigPath}}", role = "{{role}}" }
                  }
                }
                """,
                HoconAddMode.Prepend)
            .WithActors(static (system, _) => system.ActorOf<QuarantineListener>("raft-quarantine-listener"));
    }
}
