using Microsoft.Extensions.DependencyInjection;
using Raft.Hosting;
using Raft.Locks;

// Without a namespace, so that these members need no using directive, as when they belonged to their types.
#pragma warning disable CA1050

/// <summary>Adds distributed locks to a <see cref="RaftBuilder"/>, and gets their client from its runtime.</summary>
public static class RaftLockExtensions
{
    internal const string DefaultGroup = "locks";

    /// <summary>
    /// Adds distributed locks, leader elections, semaphores and counters (docs/guide/locks.md). Inject
    /// <see cref="CoordinationClient"/> to use them. After the host has stopped its services and its actor system, the client
    /// releases any locks that the process still holds.
    /// </summary>
    /// <param name="raft">The builder.</param>
    /// <param name="group">The group that stores the locks. This method adds the group.</param>
    /// <param name="settings">
    /// The time to live and the timeouts of this process's locks; <see langword="null"/> for the defaults.
    /// </param>
    /// <exception cref="ArgumentException">The group's name is invalid or already in use.</exception>
    /// <exception cref="InvalidOperationException">This method was already called on this builder.</exception>
    public static RaftBuilder AddLocks(this RaftBuilder raft, string group = DefaultGroup, CoordinationSettings? settings = null)
    {
        ArgumentNullException.ThrowIfNull(raft);
        if (raft.Locks is { } existing)
        {
            throw new InvalidOperationException(
                $"Locks were already added, in group '{existing.Group}'; call AddLocks only once.");
        }

        raft.Add(GroupDefinition.BuiltIn(nameof(AddLocks), group, static _ => new Coordinator(), isWatched: false), []);
        raft.Locks = (group, settings?.Validate());
        raft.Services?.AddSingleton(static provider => provider.GetRequiredService<RaftRuntime>().Locks);
        return raft;
    }

    extension(RaftRuntime runtime)
    {
        /// <summary>This process's client for the locks that <c>AddLocks</c> added. It stops with the runtime.</summary>
        /// <exception cref="InvalidOperationException"><c>AddLocks</c> was not called on the builder.</exception>
        public CoordinationClient Locks => runtime.LockClient;
    }
}
