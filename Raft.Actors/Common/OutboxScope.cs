namespace Raft.Actors.Common;

/// <summary>Marks the code that runs on behalf of an outbox handler, so that a full outbox still admits its commands.</summary>
internal static class OutboxScope
{
    private static readonly AsyncLocal<bool> Current = new();

    public static bool IsActive => Current.Value;

    /// <summary>Marks the calling asynchronous method, and all that it starts.</summary>
    public static void Enter() => Current.Value = true;
}
