using System.Runtime.CompilerServices;
using Microsoft.Extensions.Hosting;
using Raft.Actors.StateMachine.Replica;
using Raft.Tables;
using Raft.Tables.Client;

namespace Raft.Hosting;

/// <summary>A runtime's typed state machines and outbox handlers.</summary>
/// <remarks>
/// .NET loads Raft.Tables when it compiles a method that names one of its types, even in a branch that never runs. Code that
/// every application runs therefore goes through these methods, which must not be inlined (<c>LoadedPackagesTests</c>).
/// </remarks>
internal sealed class TypedGroups
{
    private readonly RaftBuilder _builder;
    private readonly IServiceProvider _services;

    private TypedGroups(RaftBuilder builder, IServiceProvider services)
    {
        _builder = builder;
        _services = services;
        builder.OutboxHandlers.ForEach(add => add(this));
        if (services.GetService(typeof(IHostApplicationLifetime)) is IHostApplicationLifetime lifetime)
        {
            var started = lifetime.ApplicationStarted;
            var stopping = lifetime.ApplicationStopping;
            Outbox = Outbox.While(() => started.IsCancellationRequested && !stopping.IsCancellationRequested);
        }
    }

    private OutboxHandlers Outbox { get; set; } = new();

    /// <summary>An empty state machine of each typed group, for its declarations.</summary>
    private Dictionary<string, TypedStateMachine> Machines => field ??= _builder.Groups
        .Where(static group => group.NewTypedMachine is not null)
        .ToDictionary(
            static group => group.Name,
            group => TypedStateMachine.CreateValidated(() => (TypedStateMachine)group.NewTypedMachine!(_services)));

    [MethodImpl(MethodImplOptions.NoInlining)]
    public static TypedGroups Create(RaftBuilder builder, IServiceProvider services) => new(builder, services);

    public void AddOutboxHandler(Func<OutboxHandlers, IServiceProvider, OutboxHandlers> add) => Outbox = add(Outbox, _services);

    /// <summary>Returns the empty state machine of a group; null unless it is a typed one.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public IStateMachine? FindMachine(string group) => Machines.GetValueOrDefault(group);

    [MethodImpl(MethodImplOptions.NoInlining)]
    public IReplicaLayerFactory CreateLayer(string group) => TypedLayer.OfProcess with { Outbox = Outbox.ForGroup(group) };

    /// <summary>Makes the groups' tables known to the clients of an actor system.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public void DeclareTables(ActorSystem system)
    {
        foreach (var (group, machine) in Machines)
        {
            LocalRelease.Of(system).Declare(group, machine.Schema);
        }
    }

    /// <summary>Starts no more outbox handlers, and returns a task that completes when the others have returned.</summary>
    [MethodImpl(MethodImplOptions.NoInlining)]
    public Task CloseOutboxAsync() => Outbox.Gate.CloseAsync();
}
