using Microsoft.Extensions.DependencyInjection;
using Raft.Actors.Client;
using Raft.Actors.Settings;
using Raft.Actors.StateMachine;
using Raft.Actors.Watching;

namespace Raft.Hosting;

/// <summary>Raft groups in any .NET host, with settings from its configuration. The application needs no actor system.</summary>
public static class RaftGroupExtensions
{
    /// <summary>
    /// Runs this process's server of a group, as the section <c>Raft</c> of the host's configuration says (docs/settings.md).
    /// Inject <see cref="IRaftGroup{TCommand, TResult}"/> or <see cref="RaftClient"/> with the group's name as the key. The only
    /// group, or the one that <c>Raft:Group</c> names, needs no key.
    /// </summary>
    /// <remarks>
    /// All such groups share an actor system of their own, and its port. It starts before the hosted services and ends after
    /// them. A wrong setting stops the host's start with a <see cref="RaftConfigurationException"/>. The host gets the checks of
    /// <see cref="RaftHealthExtensions.WithRaftHealthChecks"/>; its OpenTelemetry, if it has that, gets metrics and traces.
    /// </remarks>
    /// <param name="services">The services.</param>
    /// <param name="group">The group's name: 1 to 64 characters out of A-Z a-z 0-9 . _ -</param>
    /// <param name="stateMachine">Makes a state machine without any state; called again after each restart of the node.</param>
    /// <param name="types">
    /// The types of commands, queries and results; all others are refused. An abstract class or an interface stands for the types
    /// that it names by <c>[JsonDerivedType]</c>, or else for all of its assembly that derive from it.
    /// </param>
    /// <exception cref="ArgumentException">The name is malformed or taken, or an abstract type stands for none.</exception>
    public static IServiceCollection AddRaftGroup(
        this IServiceCollection services, string group, Func<IStateMachine> stateMachine, params Type[] types)
    {
        ArgumentNullException.ThrowIfNull(stateMachine);
        return ConfiguredGroups.Add(services, group, types, settings => new(settings, stateMachine, Changes: null));
    }

    /// <summary>
    /// Does the same for a state machine whose changes can be watched. It gets the feed to tell them to, which remembers
    /// <c>Raft:Watch:MaxBytes</c>.
    /// </summary>
    /// <inheritdoc cref="AddRaftGroup(IServiceCollection, string, Func{IStateMachine}, Type[])"/>
    public static IServiceCollection AddRaftGroup(
        this IServiceCollection services, string group, Func<ChangeFeed, IStateMachine> stateMachine, params Type[] types)
    {
        ArgumentNullException.ThrowIfNull(stateMachine);
        return ConfiguredGroups.Add(services, group, types, settings =>
        {
            var changes = new ChangeFeed(settings.Watch.MaxBytes);
            return new(settings, () => stateMachine(changes), changes);
        });
    }
}
