using System.Collections.Concurrent;
using Akka.Actor.Dsl;
using Raft.Actors.Client;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Tests.Persistence.Plugin;

/// <summary>An application whose requests to the real group can be lost, held back, and delivered late.</summary>
internal sealed class FaultyWay : IAsyncDisposable
{
    private readonly EntityGroup _group;
    private readonly RaftClient _client;

    /// <param name="group">The group.</param>
    /// <param name="settings">Settings of <c>raft.persistence</c>.</param>
    public FaultyWay(EntityGroup group, string settings = "")
    {
        _group = group;
        var system = (ExtendedActorSystem)group[1].ActorSystem;
        var own = group[1].SettingsWith($"resend-after = 200ms\n{settings}");
        var way = system.ActorOf(actor => actor.Receive<IRaftRequest>(
            static request => request is not GetStatus, (request, context) => _ = PassAsync(request, context.Sender)));
        var client = group[1].Runtime.ClientSettingsOf(own.Group) with
        {
            Contacts = [.. group.Addresses],
            AttemptTimeout = own.ResendAfter,
        };
        _client = new RaftClient(system.ActorOf(RaftClientActor.Props(client, _ => way, seed: 1)));
        var servers = group.Addresses.Select(address => system.Provider.ResolveActorRef($"{address}/user/raft-entities"));
        Application = new Application(group[1].With(new EntityClient(own, _client, [.. servers], system.Scheduler)));
    }

    public Application Application { get; }

    /// <summary>Every copy of a command that the application has sent.</summary>
    public ConcurrentQueue<EntityCommand> Commands { get; } = new();

    /// <summary>The queries that the application has sent, each once.</summary>
    public ConcurrentDictionary<object, EntityQuery> Queries { get; } = new(ReferenceEqualityComparer.Instance);

    /// <summary>Which commands and queries do not reach the group.</summary>
    public Predicate<object> Drops { get; set; } = static _ => false;

    /// <summary>Whether commands are applied, and their answers are lost.</summary>
    public bool LosesAnswers { get; set; }

    /// <summary>Whether a <see cref="ReadVersioned"/> gets the response of a server of 0.1.0.</summary>
    public bool RefusesVersionedReads { get; init; }

    public ConcurrentQueue<object> LostAnswers { get; } = new();

    public void DropCommands() => Drops = static request => request is EntityCommand;

    public void Heal() => (Drops, LosesAnswers) = (static _ => false, false);

    /// <summary>Every command so far reaches the group now, for the first time or again.</summary>
    public async Task DeliverLateAsync()
    {
        Assert.NotEmpty(Commands);
        foreach (var command in Commands)
        {
            await _group[0].Groups.All[0].ApplyAsync<EntityAnswer>(command);
        }
    }

    public ValueTask DisposeAsync()
    {
        _client.Actor.Tell(PoisonPill.Instance);
        return Application.DisposeAsync();
    }

    private async Task PassAsync(IRaftRequest request, IActorRef asker)
    {
        var command = request is Apply apply ? EntityCodec.DecodeCommand((byte[])apply.Command) : null;
        var query = request is Read read ? EntityCodec.DecodeQuery((byte[])read.Query) : null;
        if (RefusesVersionedReads && query is ReadVersioned)
        {
            asker.Tell(new ReadResult(1, EntityCodec.Encode(new NotAccepted("40 is no kind of query"))), ActorRefs.NoSender);
            return;
        }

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

        var answer = await _group[1].Client.Actor.Ask(new ClientRequest(request, EntityGroup.Patience) { IsIdempotent = true });
        if (command is not null && LosesAnswers)
        {
            LostAnswers.Enqueue(answer);
        }
        else
        {
            asker.Tell(answer, ActorRefs.NoSender);
        }
    }
}
