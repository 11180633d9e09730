namespace Raft.Persistence.Messages;

/// <summary>
/// The epoch that a command carries: the <see cref="StateVersion.Epoch"/> in which its entity recovered. Sequence numbers cannot
/// replace it, because a restored history can reach the same number with other events.
/// </summary>
internal static class EntityEpoch
{
    /// <summary>The epoch of a command that depends on no recovered state, such as an import's.</summary>
    public const long Any = 0;

    /// <summary>Returns the reason for refusing a command of an earlier epoch.</summary>
    public static string Explain(string entity) =>
        $"'{entity}' recovered before its group was restored, recovered or replaced, so its state may include events that are "
        + "gone. Restart the actor, or its process";
}
