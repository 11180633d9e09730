using Akka.Actor;
using Akka.Configuration;
using Akka.Coordination;
using Akka.Hosting;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Raft.Hosting;
using Raft.Locks;

namespace Raft.AkkaCluster.Leases;

/// <summary>Adds a lease's settings and its health check to the application's actor system.</summary>
internal class LeaseFeature(string name, RaftLeaseOption lease) : RaftFeature(name)
{
    private readonly Lock _lock = new();
    private Task<HealthCheckResult>? _check;

    public override bool RequiresAkkaHosting => true;

    protected string ConfigPath => lease.ConfigPath;

    /// <summary>Whether singletons and shards use the lease, and not only the cluster itself.</summary>
    protected virtual bool IsForActors => true;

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
        if (IsForActors)
        {
            ExtendToDaemons(application);
        }

        application.WithHealthCheck(
            $"raft-lease {ConfigPath[(ConfigPath.LastIndexOf('.') + 1)..]}",
            (system, _, cancellationToken) => CheckHealthAsync(system, cancellationToken),
            HealthStatus.Unhealthy,
            ["raft", "ready"]);
    }

    // In Akka.NET 1.5.75, ShardedDaemonProcess ignores the lease of sharding, and would silently run without one.
    private void ExtendToDaemons(AkkaConfigurationBuilder application)
    {
        const string DaemonLease = "akka.cluster.sharded-daemon-process.sharding.use-lease";
        var config = application.Configuration.GetOrElse(Config.Empty);

        // A lease in ShardOptions is not in the HOCON, so only another one there shows that this lease is not meant.
        var sharding = config.GetString("akka.cluster.sharding.use-lease");
        if ((string.IsNullOrEmpty(sharding) || sharding == ConfigPath) && string.IsNullOrEmpty(config.GetString(DaemonLease)))
        {
            application.AddHocon($"{DaemonLease} = \"{ConfigPath}\"", HoconAddMode.Prepend);
        }
    }

    // Overlapping checks share one probe, because the release of one would cancel the acquisition of the other.
    private Task<HealthCheckResult> CheckHealthAsync(ActorSystem system, CancellationToken cancellationToken)
    {
        lock (_lock)
        {
            _check = _check is { IsCompleted: false } ? _check : ProbeAsync(system);
            return _check.WaitAsync(cancellationToken);
        }
    }

    private async Task<HealthCheckResult> ProbeAsync(ActorSystem system)
    {
        var runtime = RaftRuntime.Of(system);
        var group = runtime.Builder.Locks!.Value.Group;
        if (await RaftHealthCheck.FindPendingBootstrapAsync(runtime, group, default).ConfigureAwait(false) is { } pending)
        {
            return pending;
        }

        var localAddress = ((ExtendedActorSystem)runtime.ActorSystem).Provider.DefaultAddress.ToString();
        try
        {
            var probe = LeaseProvider.Get(system).GetLease($"{localAddress} {ConfigPath} health", ConfigPath, localAddress);
            var isHeld = await probe.Acquire().ConfigureAwait(false);
            await probe.Release().ConfigureAwait(false);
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

/// <summary>Configures the split brain resolver to ask a <see cref="DowningArbiter"/>, through a Raft lease.</summary>
internal sealed class SplitBrainResolverFeature(string? role) : LeaseFeature(
    nameof(LeaseExtensions.AddSplitBrainResolver),
    new RaftLeaseOption("raft-split-brain-resolver") { OperationTimeout = TimeSpan.FromSeconds(15) })
{
    protected override bool IsForActors => false;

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
            .WithActors(static (system, _) => system.ActorOf<RemoteQuarantineListener>("raft-quarantine-listener"));
    }
}
