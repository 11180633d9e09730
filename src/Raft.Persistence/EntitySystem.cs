using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Hosting.Logging;
using Microsoft.Extensions.Logging;
using Raft.Actors.Client;
using Raft.Actors.Model;
using Raft.Actors.Remoting;
using Raft.Actors.Settings;
using Raft.Actors.Storage;
using Raft.Actors.Watching;
using Raft.Hosting;
using Raft.Partitions;
using Raft.Partitions.Hosting;
using Raft.Partitions.Model;
using Raft.Partitions.State;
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
    private EntitySystem(ActorSystem system, RaftClient client, EntityGroups groups)
    {
        (ActorSystem, Client, Groups) = (system, client, groups);
        system.RegisterOnTermination(groups.Close);
    }

    /// <summary>The actor system. A server is at <c>/user/raft-{group}</c>.</summary>
    public ActorSystem ActorSystem { get; }

    /// <summary>
    /// A client of the group, for operators' requests such as a change of its members. With partitions it is the map's group,
    /// whose members are the servers.
    /// </summary>
    public RaftClient Client { get; }

    /// <summary>For operators: shows the partitions, and empties servers. Null if one group has all entities.</summary>
    public PartitionClient? Partitions => Groups.Partitions;

    internal EntityGroups Groups { get; }

    /// <summary>Opens the storage and begins to listen. It does not wait for a leader.</summary>
    /// <param name="config">A configuration with the section <c>akka.persistence.raft</c> (reference.conf).</param>
    /// <param name="loggers">Where the system logs; null: as its configuration says.</param>
    /// <exception cref="RaftConfigurationException">A setting is wrong, or the storage cannot be opened.</exception>
    public static EntitySystem Start(Config config, ILoggerFactory? loggers = null)
    {
        ArgumentNullException.ThrowIfNull(config);
        return Start(new EntitySettings(config), loggers is null ? null : new LoggerFactorySetup(loggers));
    }

    /// <summary>Stops the server in good order, and ends the actor system.</summary>
    public async ValueTask DisposeAsync()
    {
        await CoordinatedShutdown.Get(ActorSystem).Run(CoordinatedShutdown.ClrExitReason.Instance).ConfigureAwait(false);
        await ActorSystem.WhenTerminated.ConfigureAwait(false);
    }

    /// <summary>Starts one that logs as <see cref="OwnSystemServer.SetupOf"/> says.</summary>
    internal static EntitySystem Start(EntitySettings settings, Setup? logging)
    {
        try
        {
            return settings.HasServer ? StartServer(settings, logging) : StartClient(settings, logging);
        }
        catch (RaftConfigurationException wrong) when (wrong.GetType() == typeof(RaftConfigurationException))
        {
            throw new RaftConfigurationException($"{wrong.Message} (below {EntitySettings.Path}.system)", wrong);
        }
    }

    /// <summary>The same system, with another way to the group. Tests put faults in between.</summary>
    internal EntitySystem With(EntityClient entities) => new(ActorSystem, Client, new EntityGroups([entities], null));

    private static EntitySystem StartServer(EntitySettings settings, Setup? logging)
    {
        var server = RaftSettings.Create(settings.System);
        RefuseOtherPartitions(settings, server);
        var planned = settings.Partitions > 0 ? PlanPartitions(settings, server) : PlanGroup(server);
        var (system, clients) = OwnSystemServer.Start(settings.System, [planned], logging);
        var contacts = ListeningAddress.ContactsOf(system, server);
        return new EntitySystem(system, clients[server.Group], EntityGroups.Start(system, settings, contacts));
    }

    /// <summary>Another number of partitions is another group. It would begin empty, beside the entities' events.</summary>
    private static void RefuseOtherPartitions(EntitySettings settings, RaftSettings server)
    {
        var root = GroupSections.Read(settings.System, server.Group, RaftStorageSettings.Read).Directory;
        foreach (var count in Enumerable.Range(0, PartitionMap.MaxPartitions + 1).Where(count => count != settings.Partitions))
        {
            var other = Path.Combine(root, EntitySettings.GroupOf(settings.Name, count), server.ServerId.Value);
            RaftSettings.Check(
                count == 0 ? !Directory.Exists(other) : KindMark.In(other) != GroupKind.FixedMap, "raft.storage.directory", root,
                $"{other} is from a start with {EntitySettings.Path}.partitions = {count}, and now it is {settings.Partitions}. "
                + "Set it back. Move that directory away only if that start was the mistake");
        }
    }

    private static PlannedServer PlanGroup(RaftSettings server)
    {
        var changes = new ChangeFeed(server.Watch.MaxBytes);
        return new(server, () => new EntityLog(changes), changes);
    }

    private static PlannedServer PlanPartitions(EntitySettings settings, RaftSettings server) =>
        new(server with { Kind = GroupKind.FixedMap }, static () => new MapMachine(), Changes: null)
        {
            Prepare = config =>
                PartitionedServer.Fixed(config, server.Group, settings.Partitions, static feed => new EntityLog(feed)).Start,
        };

    private static EntitySystem StartClient(EntitySettings settings, Setup? logging)
    {
        var config = settings.System.WithFallback("akka.remote.dot-netty.tcp.port = 0").WithFallback(RaftRemoting.Defaults);
        var system = ActorSystem.Create("raft-client", OwnSystemServer.SetupOf(config, logging));
        var client = RaftClient.Start(system, new RaftClientSettings { Group = settings.Group, Contacts = settings.Contacts });
        return new EntitySystem(system, client, EntityGroups.Start(system, settings, settings.Contacts));
    }
}
