using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Raft.Persistence.Client;

namespace Raft.Persistence;

/// <summary>
/// The Akka timeouts that limit how long sharding, reliable delivery and recovery wait for the journal. Each must exceed the
/// journal's own timeouts; otherwise a slow election, which the journal survives, breaks that feature
/// (docs/guide/entities.md).
/// </summary>
internal static class AkkaTimeouts
{
    private const string Delivery = "akka.reliable-delivery";
    private const string Recovery = $"{RaftPersistence.JournalPlugin}.recovery-event-timeout";
    private const string RecoveryFallback = "akka.persistence.journal-plugin-fallback.recovery-event-timeout";
    private const int DefaultRecoverySeconds = 30;
    private const string QueueConsequence = "the durable queue can drop messages that it has stored";

    private static readonly TimeSpan Margin = TimeSpan.FromSeconds(10);

    // AkkaDefault is in seconds. It is null for a key that has no default of its own and overrides another one.
    private static readonly (string Key, int? AkkaDefault, string Consequence)[] All =
    [
        ("akka.cluster.sharding.updating-state-timeout", 5, "shards that remember entities restart, with all their entities"),
        ("akka.cluster.sharding.handoff-timeout", 60, "a rebalance stops entities that still wait for a write"),
        ($"{Delivery}.producer-controller.durable-queue.request-timeout", 3, QueueConsequence),
        ($"{Delivery}.sharding.producer-controller.durable-queue.request-timeout", null, QueueConsequence),
        ($"{Delivery}.sharding.producer-controller.internal-ask-timeout", 60, "confirmations to producers are lost"),
        (Recovery, DefaultRecoverySeconds, "recoveries fail"),
    ];

    /// <summary>
    /// Returns HOCON that raises each Akka timeout that is too short and that the user has not set. A value that equals
    /// Akka's default counts as unset, because Akka.Hosting's other calls merge the defaults into the configuration.
    /// </summary>
    public static Config Raise(Config config, EntitySettings settings)
    {
        var raised = NeededBy(settings) + Margin;
        return string.Join('\n',
            from timeout in All
            where timeout.AkkaDefault is not null
            let standard = TimeSpan.FromSeconds(timeout.AkkaDefault!.Value)
            where standard < raised && (Read(config, timeout.Key) ?? standard) == standard
            select $"{timeout.Key} = {(long)raised.TotalMilliseconds}ms");
    }

    /// <summary>
    /// Logs a warning for each Akka timeout that does not exceed the journal's own timeouts. The durable queue's are left to
    /// <see cref="FindQueueProblem"/>.
    /// </summary>
    public static void WarnIfTooShort(ActorSystem application, EntitySettings settings)
    {
        var needed = NeededBy(settings);
        foreach (var (key, timeout, consequence) in FindTooShort(application.Settings.Config, needed))
        {
            if (consequence != QueueConsequence)
            {
                Logging.GetLogger(application, typeof(RaftPersistence)).Warning(
                    "{Setting} is {Timeout} s, but the journal waits up to {JournalTimeout} s for an election. In a longer "
                    + "pause {Consequence}. Set it to {Recommended} s or more",
                    key, timeout.TotalSeconds, needed.TotalSeconds, consequence, (needed + Margin).TotalSeconds);
            }
        }
    }

    /// <summary>Describes a timeout with which a durable queue would lose messages; null if there is none.</summary>
    public static string? FindQueueProblem(Config config, EntitySettings settings)
    {
        var needed = NeededBy(settings);
        return FindTooShort(config, needed)
            .Where(static found => found.Consequence == QueueConsequence)
            .Select(found => FormattableString.Invariant(
                $"{found.Key} is {found.Timeout.TotalSeconds} s, but the journal waits up to {needed.TotalSeconds} s")
                + $" for an election. In a longer pause {QueueConsequence}. "
                + FormattableString.Invariant($"Set it to {(needed + Margin).TotalSeconds} s or more."))
            .FirstOrDefault();
    }

    private static IEnumerable<(string Key, TimeSpan Timeout, string Consequence)> FindTooShort(Config config, TimeSpan needed)
    {
        foreach (var (key, _, consequence) in All)
        {
            if (Read(config, key) is { } timeout && timeout != Timeout.InfiniteTimeSpan && timeout <= needed)
            {
                yield return (key, timeout, consequence);
            }
        }
    }

    /// <summary>
    /// Returns an Akka timeout's effective value; null if the module that defines it, such as sharding, is not configured.
    /// </summary>
    private static TimeSpan? Read(Config config, string key)
    {
        if (config.HasPath(key))
        {
            return config.GetTimeSpan(key);
        }

        if (key == Recovery)
        {
            return config.GetTimeSpan(RecoveryFallback, TimeSpan.FromSeconds(DefaultRecoverySeconds));
        }

        return null;
    }

    private static TimeSpan NeededBy(EntitySettings settings) =>
        settings.WriteTimeout > settings.ReadTimeout ? settings.WriteTimeout : settings.ReadTimeout;
}
