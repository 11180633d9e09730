using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Remote;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using OpenTelemetry.Metrics;
using OpenTelemetry.Trace;
using Raft.Actors.Client;
using Raft.Actors.Json;
using Raft.Actors.Remoting;
using Raft.Actors.Remoting.Identity;
using Raft.Actors.Serialization;
using Raft.Actors.Settings;
using Raft.Actors.Telemetry;

namespace Raft.Hosting;

/// <summary>A host's groups of <c>AddRaftGroup</c>.</summary>
internal sealed class ConfiguredGroups
{
    /// <summary>The group that dictionaries bring along. An application's only group still needs no key beside it.</summary>
    public const string Collections = "collections";

    // Lost messages and connections are ordinary in a group; its own lines say when they matter.
    private const string Quiet = "akka { log-dead-letters = off, remote.log-remote-lifecycle-events = off }";

    private readonly OrderedDictionary<string, Func<RaftSettings, PlannedServer>> _groups = new(StringComparer.OrdinalIgnoreCase);
    private readonly List<Type> _types = [];
    private readonly Func<IServiceProvider, RunningServers> _running;

    private ConfiguredGroups(IServiceCollection services)
    {
        _running = OwnSystemServer.AddTo(services, Start);
        services.AddSingleton(this);
        services.TryAddSingleton(Unnamed);
        services.TryAddSingleton(typeof(IRaftGroup<,>), typeof(RaftGroup<,>));

        // These do nothing unless the application turns OpenTelemetry on.
        services.ConfigureOpenTelemetryMeterProvider(static metrics => metrics.AddMeter(RaftTelemetry.MeterName));
        services.ConfigureOpenTelemetryTracerProvider(static traces => traces.AddSource(RaftTelemetry.ActivitySourceName));
    }

    public static IServiceCollection Add(
        IServiceCollection services, string group, Type[] types, Func<RaftSettings, PlannedServer> plan)
    {
        var client = AddServer(services, group, types, plan);
        services.AddKeyedSingleton(group, (provider, _) => client(provider));
        return services.AddKeyedSingleton(typeof(IRaftGroup<,>), group, typeof(NamedRaftGroup<,>));
    }

    /// <summary>Adds a group whose client is not injected, and returns the way to that client.</summary>
    public static Func<IServiceProvider, RaftClient> AddServer(
        IServiceCollection services, string group, Type[] types, Func<RaftSettings, PlannedServer> plan)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(types);
        if (!ServerId.IsValid(group))
        {
            throw new ArgumentException(
                $"'{group}' is no name of a group; use 1 to {ServerId.MaxLength} characters out of A-Z a-z 0-9 . _ -",
                nameof(group));
        }

        var all = services.FirstOrDefault(static service => service.ServiceType == typeof(ConfiguredGroups))
            ?.ImplementationInstance as ConfiguredGroups ?? new ConfiguredGroups(services);
        if (!all._groups.TryAdd(group, plan))
        {
            var remedy = group == Collections ? "add it before the first dictionary, which brings one" : "give each its own name";
            throw new ArgumentException($"The host has a group '{group}' already; {remedy}.", nameof(group));
        }

        all._types.AddRange(types.SelectMany(MeantBy));
        foreach (var check in ServerCheck.AllOf(group, new RaftHealthOptions()))
        {
            services.AddHealthChecks().Add(check.Registration(provider => all._running(provider).System));
        }

        return provider => all._running(provider).Clients[group];
    }

    private static Type[] MeantBy(Type type)
    {
        // A generic one, such as IReadOnlyList<Item>, is a collection: its assembly is not the application's.
        if (!type.IsAbstract || type.IsGenericType || JsonContract.DerivedTypes(type).Any())
        {
            return [type];
        }

        var derived = Array.FindAll(
            type.Assembly.GetTypes(), one => one is { IsAbstract: false, IsGenericType: false } && one.IsAssignableTo(type));
        return derived.Length > 0
            ? derived
            : throw new ArgumentException($"No type of {type.Assembly.GetName().Name} derives from {type}; list each by itself.");
    }

    /// <summary>Never simply the first: a change of the calls' order would send commands to another group.</summary>
    private RaftClient Unnamed(IServiceProvider provider)
    {
        var (system, clients) = _running(provider);
        var meant = clients.Keys.Where(group => clients.Count == 1 || group != Collections).ToArray() is [var only]
            ? only
            : system.Settings.Config.GetString("raft.group");
        return clients.ContainsKey(meant)
            ? provider.GetKeyedService<RaftClient>(meant) ?? throw new InvalidOperationException(
                $"'{meant}' is a partitioned state; inject PartitionClient, and send commands through For(key). "
                + $"For locks, call AddRaftCoordination(\"{meant}\").")
            : throw new InvalidOperationException(
                $"The host has several groups ({string.Join(", ", _groups.Keys)}); name one by [FromKeyedServices(…)], "
                + $"or set {RaftConfiguration.SectionName}:Group to the one that is meant without a key.");
    }

    private RunningServers Start(IServiceProvider provider, Setup logging)
    {
        var section = provider.GetRequiredService<IConfiguration>().GetSection(RaftConfiguration.SectionName);
        var reader = new SectionReader(section, OwnSystemServer.DefaultName, [.. _groups.Keys]);
        try
        {
            var config = Complete(reader.Read());
            Check(config);
            return reader.IsClientOnly
                ? StartClients(config, logging)
                : OwnSystemServer.Start(
                    config, [.. _groups.Select(group => group.Value(RaftSettings.Create(config, group.Key)))], logging);
        }
        catch (RaftConfigurationException wrong)
        {
            throw new RaftConfigurationException(reader.InOwnWords(wrong.Message), wrong);
        }
        catch (AggregateException nested) when (nested.Flatten().InnerException is RemoteTransportException deaf)
        {
            throw new RaftConfigurationException(reader.InOwnWords(deaf.Message), deaf);
        }
    }

    private RunningServers StartClients(Config config, Setup logging)
    {
        RaftSettings.Check(
            ListeningAddress.IsIn(config), "raft.address", string.Empty,
            "say where the servers reach this client with their answers, such as 10.0.0.9:0 for any free port");
        var clients = _groups.Keys.Select(group =>
        {
            var servers = GroupSections.Read(config, group, RaftSettingsReader.ServersOf).Servers;
            RaftSettings.Check(!servers.IsEmpty, "raft.servers", string.Empty, $"list the servers of group '{group}'");
            return new RaftClientSettings { Group = group, Contacts = [.. servers.Select(static server => server.Address)] };
        }).ToArray();
        var system = ActorSystem.Create(
            "raft-client", OwnSystemServer.SetupOf(config.WithFallback(RaftRemoting.Defaults), logging));
        return new(system, clients.ToImmutableDictionary(static one => one.Group, one => RaftClient.Start(system, one)));
    }

    /// <summary>Finds what the actor system would only warn of, or report deep within exceptions of its own.</summary>
    private static void Check(Config config)
    {
        if (ConfigurationKeys.UnknownIn(config) is [var unknown, ..])
        {
            throw new RaftConfigurationException($"raft.hocon: {unknown}");
        }

        if (config.HasPath("raft.group"))
        {
            _ = GroupSections.Main(config);
        }

        _ = PayloadCodec.Of(config);
        RaftSettings.Check(
            config.GetBoolean($"{ListeningAddress.Tcp}.enable-ssl", false)
                || IdentitySettings.Create(config).AuthorityFiles.IsEmpty,
            "raft.tls.certificate", string.Empty, "name the .pfx file of this process, because raft.tls.authority is set");
        RaftRemoting.RequireCertificate(config);
    }

    private Config Complete(Config config)
    {
        var types = config.GetStringList("raft.types", []).Concat(_types.Select(static type => type.AssemblyQualifiedName!));

        // One text for all groups: each reading of a section merges every fallback anew.
        var sections = string.Join('\n', _groups.Keys.Select(static group => $"{HoconText.Quote(group)} {{}}"));
        return LastingActorSystem.Settings
            .WithFallback($"raft.types = [{string.Join(", ", types.Select(HoconText.Quote))}]")
            .WithFallback(config)
            .WithFallback(Quiet)
            .WithFallback($"{GroupSections.Path} {{\n{sections}\n}}");
    }
}
