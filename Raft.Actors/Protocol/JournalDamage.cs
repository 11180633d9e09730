namespace Raft.Actors.Protocol;

/// <summary>
/// Creates and recognizes the errors of a journal that has lost events. Unlike an I/O error or another server's file, such a loss
/// is repaired by fetching the log from the leader.
/// </summary>
internal static class JournalDamage
{
    /// <summary>The advice for any unusable journal. A server cannot know whether another one still has its data.</summary>
    public const string Remedy =
        "keep this server's files, which may be the last copy, and see docs/operations/lost-servers.md, Corrupt journal";

    // InvalidDataException is sealed, so it is tagged instead of subclassed.
    public static InvalidDataException Error(string description) =>
        new($"{description}: {Remedy}") { Data = { [nameof(JournalDamage)] = true } };

    public static bool IsCauseOf(Exception error) => error.Data.Contains(nameof(JournalDamage));
}

/// <summary>
/// Asks a journal that reported <see cref="JournalDamage"/> to move its files aside and begin empty. The response is
/// <see cref="JournalQuarantined"/> or <see cref="JournalNotQuarantined"/>.
/// </summary>
internal sealed record QuarantineJournal;

internal sealed record JournalQuarantined(string Path);

internal sealed record JournalNotQuarantined(string Reason);
