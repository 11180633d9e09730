using System.Reflection;
using Akka.Actor.Setup;
using Akka.Configuration;
using Raft.Actors.Common.Logging;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Transport;

namespace Raft;

/// <summary>Starts a Raft server without a host. In a .NET host, use <c>AddRaft</c> of Raft.Hosting instead.</summary>
/// <example>
/// <code>
/// var system = RaftSystem.Create&lt;Counter&gt;("raft", hocon);
/// IActorRef raft = system.StartRaft(() =&gt; new Counter());
/// await system.WhenTerminated;
/// </code>
/// </example>
public static class RaftSystem
{
    // Lost connections are normal in a Raft group, and Akka.Remote would log each one twice.
    private const string QuietDefaults = "akka.remote.log-remote-lifecycle-events = off";

    /// <summary>Opens the storage of the configured groups, and creates an actor system that owns it.</summary>
    /// <param name="name">The actor system's name, as in the addresses of <c>raft.servers</c>.</param>
    /// <param name="config">
    /// The sections <c>raft</c> and <c>akka</c>, as HOCON. Akka.Remote is enabled, with <see cref="RaftRemoting.Defaults"/>.
    /// </param>
    /// <param name="types">The types of commands, queries and results, in addition to those in <c>raft.types</c>.</param>
    /// <returns>The actor system. Its termination releases the storage.</returns>
    /// <exception cref="RaftConfigurationException">A setting is unknown or invalid, or the storage is unusable.</exception>
    /// <exception cref="JournalInUseException">The server is already running, in this or another process.</exception>
    /// <remarks>For an actor system that needs further Akka setups, use <see cref="RaftStorage"/> directly.</remarks>
    public static ActorSystem Create(string name, Config config, params IEnumerable<Type> types)
    {
        var complete = Complete(config, types);
        var storage = RaftStorage.Open(complete);
        try
        {
            var system = CreateSystem(name, storage.Apply(BootstrapSetup.Create().WithConfig(complete)));
            storage.ReleaseWith(system);
            return system;
        }
        catch
        {
            storage.Dispose();
            throw;
        }
    }

    /// <summary>Creates an actor system that knows the commands, queries and results of a typed state machine.</summary>
    /// <typeparam name="TStateMachine">The state machine.</typeparam>
    /// <inheritdoc cref="Create(string, Config, IEnumerable{Type})"/>
    public static ActorSystem Create<TStateMachine>(string name, Config config)
        where TStateMachine : IMessageTypeSource, new() => Create(name, config, new TStateMachine().MessageTypes);

    /// <summary>Creates an actor system without servers or storage, for <see cref="RaftClient.Start"/>.</summary>
    /// <param name="name">The actor system's name.</param>
    /// <param name="config">
    /// The settings, as HOCON. Servers must reach this process at <c>akka.remote.dot-netty.tcp.hostname</c>. The default port is
    /// any free one.
    /// </param>
    /// <param name="contracts">
    /// The commands and queries. Each <see cref="IRaftCommand{TResult}"/> and <see cref="IRaftQuery{TResult}"/> includes its
    /// result.
    /// </param>
    /// <exception cref="RaftConfigurationException">A setting is unknown or invalid.</exception>
    public static ActorSystem CreateClient(string name, Config config, params Type[] contracts)
    {
        var complete = Complete(config, Contracts.WithResults(contracts)).WithFallback("akka.remote.dot-netty.tcp.port = 0");
        return CreateSystem(name, ActorSystemSetup.Create(BootstrapSetup.Create().WithConfig(complete)));
    }

    /// <summary>Creates an actor system for clients, with all public commands and queries of an assembly.</summary>
    /// <inheritdoc cref="CreateClient(string, Config, Type[])"/>
    public static ActorSystem CreateClient(string name, Config config, Assembly contracts) =>
        CreateClient(name, config, Contracts.In(contracts));

    /// <summary>Starts this actor system's server of a group, with the settings in the system's configuration.</summary>
    /// <param name="system">An actor system from <c>Create</c>, or one of your own with a <see cref="RaftStorage"/>.</param>
    /// <param name="stateMachine">Creates a new, empty state machine, at each start of the node and to try a snapshot.</param>
    /// <param name="group">One of <c>raft.groups</c>. The default is <c>raft.group</c>.</param>
    /// <param name="changes">
    /// The state machine's change feed, which serves watches (<see cref="ReadChanges"/>). The default,
    /// <see langword="null"/>, disables watches.
    /// </param>
    /// <returns>
    /// The actor that accepts <see cref="Apply"/> and the other requests, at <c>/user/raft-{group}</c>. It lives as long as the
    /// actor system. If the node fails, this actor restarts it and responds with <see cref="Unavailable"/> in the meantime.
    /// </returns>
    /// <exception cref="RaftConfigurationException">A setting is invalid.</exception>
    /// <exception cref="InvalidActorNameException">The group has already been started in this actor system.</exception>
    /// <remarks>
    /// The node shuts down gracefully with the actor system. Await <see cref="ActorSystem.WhenTerminated"/> in <c>Main</c>:
    /// on SIGTERM, Akka.NET terminates the actor system but not the process.
    /// </remarks>
    public static IActorRef StartRaft(
        this ActorSystem system, Func<IStateMachine> stateMachine, string? group = null, ChangeFeed? changes = null) =>
        RaftExtension.Get(system).Start(SettingsOf(system, group), stateMachine, changes);

    // An instance method would hide the overload that Raft.Tables adds for typed state machines.
    /// <summary>Starts a server with the given settings, instead of those in the actor system's configuration.</summary>
    internal static IActorRef Start(
        this RaftExtension raft, RaftSettings settings, Func<IStateMachine> stateMachine, ChangeFeed? changes = null) =>
        raft.StartServer(settings, stateMachine, changes, layer: null);

    /// <summary>Reads the settings of a server that <c>StartRaft</c> starts.</summary>
    internal static RaftSettings SettingsOf(ActorSystem system, string? group)
    {
        var config = system.Settings.Config;
        return RaftSettings.Create(config, group ?? GroupSections.Main(config));
    }

    private static Config Complete(Config config, IEnumerable<Type> types)
    {
        ArgumentNullException.ThrowIfNull(config);
        ArgumentNullException.ThrowIfNull(types);
        if (ConfigurationKeys.FindUnknown(config) is [var unknown, ..])
        {
            throw new RaftConfigurationException(unknown.ToString());
        }

        var listed = config.GetStringList("raft.types", []).Concat(types.Select(static type => type.AssemblyQualifiedName!));
        var complete = ConfigurationFactory.ParseString($"raft.types = [{string.Join(", ", listed.Select(HoconText.Quote))}]")
            .WithFallback(config)
            .WithFallback("akka.actor.provider = remote")
            .WithFallback(QuietDefaults)
            .WithFallback(RaftRemoting.Defaults);
        RaftRemoting.RequireCertificate(complete);
        Remoting.RequireProtection(complete);
        return complete;
    }

    private static ActorSystem CreateSystem(string name, ActorSystemSetup setup)
    {
        try
        {
            return ActorSystem.Create(name, setup.And(BriefAbsenceFilter.CreateSetup()));
        }
        catch (Exception failure) when (RaftConfigurationException.FindIn(failure) is { } cause && cause != failure)
        {
            throw new RaftConfigurationException(cause.Message, failure);
        }
    }
}
