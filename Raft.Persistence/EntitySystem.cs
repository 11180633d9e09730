using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Microsoft.Extensions.Logging;
using Raft.Actors.Client;
using Raft.Actors.Remoting;
using Raft.Actors.Settings;
using Raft.Actors.Watching;
using Raft.Hosting;
using Raft.Persistence.Client;

namespace Raft.Persistence;

/// <summary>
/// A process's second actor system. It talks to the entities' group, and runs this process's server of it, if there is one.
/// </summary>
/// <remarks>
/// <see cref="RaftPersistence"/> starts one, and ends it after the application's actor system. Start one yourself for a process
/// that is only a server, or for a server that goes on while the application's actor system is made anew. Give it to that system
/// as one of its setups, and dispose of it last.
/// </remarks>
public sealed class EntitySystem : Setup, IAsyncDisposable
{
    private EntitySystem(ActorSystem system, RaftClient client, EntityClient entities)
    {
        (ActorSystem, Client, Entities) = (system, client, entities);
        system.RegisterOnTermination(entities.Changes.Close);
    }

    /// <summary>The actor system. A server is at <c>/user/raft-{group}</c>.</summary>
    public ActorSystem ActorSystem { get; }

    /// <summary>A client of the group, for operators' requests such as a change of its members.</summary>
    public RaftClient Client { get; }

    internal EntityClient Entities { get; }

    /// <summary>Opens the storage and begins to listen. It does not wait for a leader.</summary>
    /// <param name="config">A configuration with the section <c>akka.persistence.raft</c> (reference.conf).</param>
    /// <param name="loggers">Where the system logs; null: as its configuration says.</param>
    /// <exception cref="RaftConfigurationException">A setting is wrong, or the storage cannot be opened.</exception>
    public static EntitySystem Start(Config config, ILoggerFactory? loggers = null)
    {
        ArgumentNullException.ThrowIfNull(config);
        var settings = new EntitySettings(config);
        try
        {
            return settings.HasServer ? StartServer(settings, loggers) : StartClient(settings, loggers);
        }
        catch (RaftConfigurationException wrong) when (wrong.GetType() == typeof(RaftConfigurationException))
        {
            throw new RaftConfigurationException($"{wrong.Message} (below {EntitySettings.Path}.system)", wrong);
        }
    }

    /// <summary>Stops the server in good order, and ends the actor system.</summary>
    public async ValueTask DisposeAsync()
    {
        await CoordinatedShutdown.Get(ActorSystem).Run(CoordinatedShutdown.ClrExitReason.Instance).ConfigureAwait(false);
        await ActorSystem.WhenTerminated.ConfigureAwait(false);
    }

    /// <summary>The same system, with another way to the group. Tests put faults in between.</summary>
    internal EntitySystem With(EntityClient entities) => new(ActorSystem, Client, entities);

    private static EntitySystem StartServer(EntitySettings settings, ILoggerFactory? loggers)
    {
        var server = RaftSettings.Create(settings.System);
        var changes = new ChangeFeed(server.Watch.MaxBytes);
        var (system, clients) = OwnSystemServer.Start(
            settings.System, [new(server, () => new EntityLog(changes), changes)], loggers);
        var contacts = ListeningAddress.ContactsOf(system, server);
        return new EntitySystem(system, clients[server.Group], EntityClient.Start(system, settings, contacts));
    }

    private static EntitySystem StartClient(EntitySettings settings, ILoggerFactory? loggers)
    {
        var config = settings.System.WithFallback("akka.remote.dot-netty.tcp.port = 0").WithFallback(RaftRemoting.Defaults);
        var system = ActorSystem.Create("raft-client", OwnSystemServer.SetupOf(config, loggers));
        var client = RaftClient.Start(system, new RaftClientSettings { Group = settings.Group, Contacts = settings.Contacts });
        return new EntitySystem(system, client, EntityClient.Start(system, settings, settings.Contacts));
    }
}
