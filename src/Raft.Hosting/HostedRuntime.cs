using Akka.Actor.Setup;
using Akka.Hosting;
using Akka.Hosting.Logging;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Raft.Hosting.Health;

namespace Raft.Hosting;

/// <summary>
/// Ties a <see cref="RaftRuntime"/> to the lifetime of a .NET host, and to the host's actor system if it has one. The runtime
/// starts with the host, or earlier if a service needs a client. This object is also added to the application's actor system
/// as an Akka <c>Setup</c>, through which persistence plugins and Akka leases find the runtime.
/// </summary>
internal sealed class HostedRuntime : Setup, IHostedLifecycleService, IAsyncDisposable, IDisposable
{
    private readonly RaftBuilder _builder;
    private readonly IServiceProvider _provider;
    private readonly Lazy<RuntimeSettings> _settings;
    private readonly Lazy<RaftRuntime> _runtime;
    private readonly Setup _logging;
    private readonly Lock _gate = new();
    private AkkaConfigurationBuilder? _akka;
    private PreparedServers? _prepared;
    private ApplicationChanges? _changes;
    private ActorSystem? _application;
    private DeferredShutdownAkkaService? _applicationService;

    public HostedRuntime(RaftBuilder builder, IServiceProvider provider)
    {
        _builder = builder;
        _provider = provider;
        _settings = new(() => RescueMode.RequireApplied(new RuntimeSettings(
            builder,
            provider.GetService<IConfiguration>(),
            provider.GetService<IHostEnvironment>()?.IsDevelopment() == true,
            builder.UsesApplicationActorSystem ? _akka!.Configuration.GetOrElse(Akka.Configuration.Config.Empty) : null,
            provider)
        {
            IsDeployed = provider.GetService<IHostEnvironment>()?.IsDevelopment() == false && !builder.UsesTemporaryServer,
        }));
        _runtime = new(() =>
        {
            var runtime = StartRuntime();
            runtime.IsStoppedByHost = true;
            runtime.HostStopping = provider.GetService<IHostApplicationLifetime>()?.ApplicationStopping ?? default;
            return runtime;
        });
        _logging = ChooseLogging();
    }

    public RaftRuntime Runtime => _runtime.Value;

    public RuntimeSettings Settings => _settings.Value;

    private bool HasAkkaHosting =>
        _akka is not null
        || _provider.GetService<IServiceProviderIsService>()?.IsService(typeof(AkkaConfigurationBuilder)) == true;

    /// <summary>Throws if the builder uses a feature that requires Akka.Hosting. Called when the host has none.</summary>
    /// <exception cref="RaftConfigurationException">The builder uses such a feature.</exception>
    public static void ThrowIfAkkaHostingRequired(RaftBuilder builder)
    {
        if ((builder.UsesApplicationActorSystem
            ? nameof(RaftBuilder.UseApplicationActorSystem)
            : builder.Features.Find(feature => feature.RequiresAkkaHosting && !builder.IsRescue)?.Name) is { } call)
        {
            throw new RaftConfigurationException(
                $"{call} configures the actor system of Akka.Hosting, and there is none; call AddAkka, or remove it."
                + (builder.UsesApplicationActorSystem ? null : " If this host only serves a restore, set Raft__Rescue=true."));
        }
    }

    /// <summary>Configures the actor system of <c>AddAkka</c>, if the host has one. Idempotent.</summary>
    public HostedRuntime ConfigureHostedActorSystem()
    {
        if (_provider.GetService<AkkaConfigurationBuilder>() is { } akka)
        {
            Configure(akka);
        }
        else
        {
            ThrowIfAkkaHostingRequired(_builder);
        }

        return this;
    }

    /// <summary>Configures the application's actor system, before it is created. Idempotent.</summary>
    public void Configure(AkkaConfigurationBuilder akka)
    {
        lock (_gate)
        {
            if (_akka is not null)
            {
                return;
            }

            ThrowIfConflicting(akka);
            _akka = akka;
            var before = akka.Configuration.GetOrElse(Akka.Configuration.Config.Empty);
            var settings = _settings.Value;
            if (_builder.UsesApplicationActorSystem)
            {
                (_prepared = settings.WithSettingPaths(() => new PreparedServers(settings))).AddTo(akka);
            }

            akka.AddHocon(RuntimeSettings.NoShutdownHook, HoconAddMode.Prepend).WithActors((system, _) => Attach(system));
            _builder.Features.ForEach(feature => feature.Configure(akka, settings.Config));
            _changes = new ApplicationChanges(before, akka.Configuration.Value);

            // Add the setup last, so that an actor system whose configuration failed is never mistaken for a configured one.
            akka.AddSetup(this);
        }
    }

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken)
    {
        // In rescue mode, the application's actor system is created only if the servers run in it.
        var needsApplication = !Runtime.IsRescue || _builder.UsesApplicationActorSystem;
        if (_akka is not null && needsApplication)
        {
            // Attach before Akka.Hosting runs the application's own WithActors callbacks, which may look up our actors.
            Attach(_provider.GetRequiredService<ActorSystem>());
        }

        return Task.CompletedTask;
    }

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken)
    {
        _applicationService?.DeferShutdown();
        if (!_runtime.IsValueCreated)
        {
            return Task.CompletedTask;
        }

        ProcessHealth.Of(Runtime.ActorSystem).IsStopping = true;

        // The running outbox handlers finish while the services and actors that they use are still there.
        var timeout = _settings.Value.Config.WithFallback(RaftSettings.DefaultConfig()).GetTimeSpan("raft.outbox.drain-timeout");
        var closed = _settings.Value.Typed?.CloseOutboxAsync() ?? Task.CompletedTask;
        return Task.WhenAny(closed, Task.Delay(timeout, cancellationToken));
    }

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    /// <summary>
    /// Stops the runtime and the application's actor system. If the host's shutdown timeout has elapsed, a service may still
    /// be running under a lock, so locks are left to expire instead of being released.
    /// </summary>
    public Task StoppedAsync(CancellationToken cancellationToken) =>
        StopAllAsync(releasesLocks: !cancellationToken.IsCancellationRequested);

    /// <summary>
    /// Stops the runtime and the application's actor system, because a host that failed to start is disposed without being
    /// stopped.
    /// </summary>
    public ValueTask DisposeAsync() => new(StopAllAsync(releasesLocks: false));

    public void Dispose() => DisposeAsync().AsTask().GetAwaiter().GetResult();

    private static Task<Akka.Done> ShutDownAsync(ActorSystem? system) => system is null || system.WhenTerminated.IsCompleted
        ? Task.FromResult(Akka.Done.Instance)
        : CoordinatedShutdown.Get(system).Run(CoordinatedShutdown.ClrExitReason.Instance);

    private void ThrowIfConflicting(AkkaConfigurationBuilder akka)
    {
        if (akka.Setups.OfType<HostedRuntime>().Any())
        {
            throw new RaftConfigurationException(
                "The host starts Raft twice, because two service providers were built from its services; remove the call of "
                + "BuildServiceProvider.");
        }

        // A separate Raft actor system would ignore server settings in the application's HOCON, and could then start an empty
        // group in the default directory, or one without TLS.
        if (_builder is { UsesApplicationActorSystem: false, Tool: null }
            && akka.Configuration.GetOrElse(Akka.Configuration.Config.Empty).GetConfig("raft") is { } raft
            && raft.Leaves().FirstOrDefault(IsServerSetting).Path is { } path)
        {
            throw new RaftConfigurationException(
                $"The HOCON of AddAkka sets raft.{path}, but the servers have an actor system of their own, which does not "
                + "read it. Pass it to the Raft builder's AddHocon, or call UseApplicationActorSystem.");
        }

        static bool IsServerSetting((string Path, Akka.Configuration.Hocon.HoconValue Value) leaf) =>
            leaf.Path.Split('.')[0] is "server-id" or "servers" or "storage" or "groups" or "tls"
            && RaftSettings.DefaultConfig().GetValue($"raft.{leaf.Path}")?.ToString() != leaf.Value.ToString();
    }

    private RaftRuntime StartRuntime()
    {
        if (!_builder.UsesApplicationActorSystem)
        {
            return PreparedServers.StartOwnSystem(_settings.Value, _logging);
        }

        if (_akka is null)
        {
            ConfigureHostedActorSystem();
        }

        _applicationService = _provider.GetService<DeferredShutdownAkkaService>();
        var system = RequireConfigured(_provider.GetRequiredService<ActorSystem>());
        return _settings.Value.WithSettingPaths(() => _prepared!.Start(system));
    }

    /// <summary>
    /// Verifies that the application's actor system was created with the Raft settings. Otherwise it would silently persist
    /// its entities only in memory.
    /// </summary>
    private ActorSystem RequireConfigured(ActorSystem application) =>
        application.Settings.Setup.Get<HostedRuntime>() is { HasValue: true } found && found.Value == this
            ? application
            : throw new RaftConfigurationException(
                $"Actor system '{application.Name}' was created before the host started, and lacks the settings of AddRaft. "
                + "Call AddRaft after AddAkka, or resolve the actor system later.");

    private void Attach(ActorSystem application)
    {
        if (Interlocked.Exchange(ref _application, RequireConfigured(application)) is not null)
        {
            return;
        }

        _changes!.Log(application);
        (_logging as ApplicationLog)?.Connect(application);
        if (application.Settings.ProviderSelectionType is ProviderSelection.Cluster)
        {
            Settings.WithSettingPaths(Settings.RequireContactsForClusterMember);
        }

        var runtime = Runtime;
        foreach (var groups in _builder.Groups.GroupBy(static group => group.Registration?.Key))
        {
            if (groups.ToList() is [{ Registration: var (key, register) } only] && key != typeof(IStateMachine))
            {
                register(ActorRegistry.For(application), runtime.GetClient(only.Name).Actor);
            }
        }
    }

    private async Task StopAllAsync(bool releasesLocks)
    {
        // Entities, leases and the application's actors need the servers until their own actor system has ended.
        if (!_builder.UsesApplicationActorSystem)
        {
            await ShutDownAsync(_application).ConfigureAwait(false);
        }

        // While the application's actors still run, one of them may be working under a lock.
        await StopRuntimeAsync(releasesLocks && _application?.WhenTerminated.IsCompleted != false).ConfigureAwait(false);
        await ShutDownAsync(_application).ConfigureAwait(false);
        _prepared?.Dispose();
    }

    private Task StopRuntimeAsync(bool releasesLocks) =>
        _runtime.IsValueCreated ? Runtime.StopAsync(releasesLocks) : Task.CompletedTask;

    /// <summary>
    /// Chooses where the Raft actor system logs: to the host's loggers, or to the application's actor system if there is one
    /// and the host has no logging provider.
    /// </summary>
    private Setup ChooseLogging()
    {
        // A custom logger factory, such as Serilog's, writes logs even without a registered provider.
        var loggers = _provider.GetRequiredService<ILoggerFactory>();
        return loggers is LoggerFactory && !_provider.GetServices<ILoggerProvider>().Any() && HasAkkaHosting
            ? new ApplicationLog()
            : new LoggerFactorySetup(loggers);
    }
}
