using Raft.Actors.Protocol.Payloads;
using Raft.Tables;
using Raft.Tables.Client;

namespace Raft;

/// <summary>Starts the server of a typed state machine without a host. See <see cref="RaftSystem"/>.</summary>
public static class TypedServerExtensions
{
    /// <summary>Starts this actor system's server of a group with a <see cref="TypedStateMachine{TState}"/>.</summary>
    /// <param name="system">An actor system from <c>Create</c>.</param>
    /// <param name="stateMachine">Creates an empty state machine. It is called now, and for each start of the node.</param>
    /// <param name="group">One of <c>raft.groups</c>. The default is <c>raft.group</c>.</param>
    /// <param name="outbox">The handlers of the messages that its commands send; none by default.</param>
    /// <exception cref="RaftConfigurationException">
    /// A setting is invalid, <c>raft.types</c> lacks one of the <see cref="TypedStateMachine.MessageTypes"/>, or the state
    /// cannot be serialized.
    /// </exception>
    /// <inheritdoc cref="RaftSystem.StartRaft(ActorSystem, Func{IStateMachine}, string, ChangeFeed)"/>
    public static IActorRef StartRaft(
        this ActorSystem system, Func<TypedStateMachine> stateMachine, string? group = null, OutboxHandlers? outbox = null) =>
        RaftExtension.Get(system).Start(RaftSystem.SettingsOf(system, group), stateMachine, outbox);

    /// <summary>Starts a server with the given settings, instead of those in the actor system's configuration.</summary>
    internal static IActorRef Start(
        this RaftExtension raft, RaftSettings settings, Func<TypedStateMachine> stateMachine, OutboxHandlers? outbox = null)
    {
        var listed = PayloadCodec.ResolveTypes(raft.ActorSystem.Settings.Config.GetStringList("raft.types", []));
        var declared = TypedStateMachine.CreateValidated(stateMachine);
        if (declared.MessageTypes.Except(listed).FirstOrDefault() is { } missing)
        {
            throw new RaftConfigurationException(
                $"raft.types lacks {missing}, which the state machine of group '{settings.Group}' declares; create the actor "
                + "system with RaftSystem.Create<TStateMachine>, or pass the state machine's MessageTypes to RaftSystem.Create");
        }

        LocalRelease.Of(raft.ActorSystem).Declare(settings.Group, declared.Schema);
        var target = (outbox ?? new OutboxHandlers()).ForGroup(settings.Group);
        var layer = TypedLayer.OfProcess with { Outbox = target };
        return raft.StartServer(settings, stateMachine, new ChangeFeed(settings.Watch.MaxBytes), layer);
    }
}
