using System.Security.Cryptography;
using Akka.Actor.Setup;
using Akka.Event;

namespace Raft.Actors.Common.Dispatch;

/// <summary>
/// The clock, the randomness and the network of client code that runs in tasks. The simulation replaces them through the actor
/// system's setup, and so runs the real clients on one thread in virtual time.
/// </summary>
internal class ClientEnvironment
{
    private static readonly ClientEnvironment Production = new();

    public virtual TimeProvider Time => TimeProvider.System;

    /// <summary>Whether callers must continue on the thread that delivers their response, instead of the thread pool.</summary>
    public virtual bool IsSingleThreaded => false;

    public static ClientEnvironment Of(ActorSystem system) => Of(((ExtendedActorSystem)system).Provider);

    public static ClientEnvironment Of(IActorRefProvider provider) =>
        provider.Settings.Setup.Get<ClientSetup>() is { HasValue: true } setup ? setup.Value.Environment : Production;

    public static ClientEnvironment Of(IActorRef actor) =>
        actor is IInternalActorRef known && !actor.IsNobody() ? Of(known.Provider) : Production;

    /// <summary>Returns a random, non-negative number.</summary>
    public virtual long NewId() => BitConverter.ToInt64(RandomNumberGenerator.GetBytes(sizeof(long))) & long.MaxValue;

    public int NewSeed() => (int)(NewId() % int.MaxValue);

    public Guid NewGuid() => new([.. BitConverter.GetBytes(NewId()), .. BitConverter.GetBytes(NewId())]);

    /// <summary>Returns the top-level actor with a name in the process with an address.</summary>
    public virtual IActorRef Resolve(IActorRefProvider provider, string address, string name) =>
        provider.ResolveCurrent($"{address}/user/{name}");

    /// <summary>Returns true once an actor has stopped. Akka's own task continues on the thread pool.</summary>
    public virtual Task<bool> WatchAsync(IActorRef actor) => actor.WatchAsync();

    /// <summary>Returns a logger of a client's actor system.</summary>
    public virtual ILoggingAdapter GetLogger(IActorRef client, Type source) =>
        Akka.Event.Logging.GetLogger(((IInternalActorRef)client).Provider.Settings.System, source);

    public TaskCompletionSource<object> NewResponse() =>
        new(IsSingleThreaded ? TaskCreationOptions.None : TaskCreationOptions.RunContinuationsAsynchronously);
}

/// <summary>An environment whose callers continue on the thread that delivers their response.</summary>
internal sealed class InlineEnvironment(TimeProvider time) : ClientEnvironment
{
    public override TimeProvider Time => time;

    public override bool IsSingleThreaded => true;
}

/// <summary>Replaces the clients' environment. Akka.NET finds a setup only by its exact type, so this one is sealed.</summary>
internal sealed class ClientSetup(ClientEnvironment environment) : Setup
{
    public ClientEnvironment Environment => environment;
}
