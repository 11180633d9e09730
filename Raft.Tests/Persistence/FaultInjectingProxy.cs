using System.Collections.Concurrent;
using Akka.Actor.Dsl;
using Raft.Actors.Client;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Tests.Persistence;

/// <summary>
/// A proxy between an application and a real group that can drop requests, lose responses, and deliver commands late.
/// </summary>
internal sealed class FaultInjectingProxy : IAsyncDisposable
{
    private readonly EntityGroup _group;
    private readonly RaftClient _client;

    /// <summary>Starts the proxy, and an application whose requests pass through it.</summary>
    /// <param name="group">The group to forward requests to.</param>
    /// <param name="settings">HOCON settings, relative to <c>raft.persistence</c>.</param>
    /// <param name="maxBatchesInFlight">Replaces the limit of event batches in flight.</param>
    public FaultInjectingProxy(EntityGroup group, string settings = "", int? maxBatchesInFlight = null)
    {
        _group = group;
        var system = (ExtendedActorSystem)group[1].ActorSystem;
        var proxySettings = group[1].SettingsWith($"resend-after = 200ms\n{settings}");
        proxySettings = proxySettings with { MaxBatchesInFlight = maxBatchesInFlight ?? proxySettings.MaxBatchesInFlight };
        var proxy = system.ActorOf(actor => actor.Receive<IRaftRequest>(
            static request => request is not GetStatus, (request, context) => _ = ForwardAsync(request, context.Sender)));
        var client = group[1].Runtime.ClientSettingsOf(proxySettings.Group) with
        {
            Contacts = [.. group.Addresses],
            AttemptTimeout = proxySettings.ResendAfter,
        };
        _client = new RaftClient(system.ActorOf(RaftClientActor.Props(client, _ => proxy, seed: 1)));
        var servers = group.Addresses.Select(address => system.Provider.ResolveActorRef($"{address}/user/raft-entities"));
        Application = new Application(
            group[1].StoreWith(new EntityClient(proxySettings, _client, [.. servers], system.Scheduler)));
    }

    public Application Application { get; }

    /// <summary>The commands that the application has sent, including retries.</summary>
    public ConcurrentQueue<EntityCommand> Commands { get; } = new();

    /// <summary>The queries that the application has sent, without retries.</summary>
    public ConcurrentDictionary<object, EntityQuery> Queries { get; } = new(ReferenceEqualityComparer.Instance);

    /// <summary>Selects the commands and queries to drop before they reach the group.</summary>
    public Predicate<object> Drops { get; set; } = static _ => false;

    /// <summary>Whether commands are applied but their responses are dropped.</summary>
    public bool LosesResponses { get; set; }

    public ConcurrentQueue<object> LostResponses { get; } = new();

    public void DropCommands() => Drops = static request => request is EntityCommand;

    public void Heal() => (Drops, LosesResponses) = (static _ => false, false);

    /// <summary>Delivers all recorded commands to the group, whether or not they were delivered before.</summary>
    public async Task DeliverLateAsync()
    {
        Assert.NotEmpty(Commands);
        foreach (var command in Commands)
        {
            await _group[0].Group.ApplyAsync<EntityResult>(command);
        }
    }

    public ValueTask DisposeAsync()
    {
        _client.Actor.Tell(PoisonPill.Instance);
        return Application.DisposeAsync();
    }

    private async Task ForwardAsync(IRaftRequest request, IActorRef replyTo)
    {
        var command = request is Apply apply ? EntityCodec.DecodeCommand((byte[])apply.Command) : null;
        var query = request is Read read ? EntityCodec.DecodeQuery((byte[])read.Query) : null;
        query = (query as ReadVersioned)?.Query ?? query;
        var isDropped = Drops((object?)command ?? query!);
        if (command is null)
        {
            Queries[request] = query!;
        }
        else
        {
            Commands.Enqueue(command);
        }

        if (isDropped)
        {
            return;
        }

        var response = await _group[1].Client.Actor.Ask(
            new ClientRequest(request, EntityGroup.WaitTimeout) { IsIdempotent = true });
        if (command is not null && LosesResponses)
        {
            LostResponses.Enqueue(response);
        }
        else
        {
            replyTo.Tell(response, ActorRefs.NoSender);
        }
    }
}
