using Raft.Actors.Protocol.Primitives;

namespace Raft.Tables.Rows;

/// <summary>
/// The row that decides whether a state's timers fire and its messages leave. Its absence reads as the default.
/// </summary>
/// <param name="Origin">Identifies the group that owns the state; null before its first command.</param>
/// <param name="Paused">What waits for an operator to resume it.</param>
/// <param name="IsCopy">Whether that pause began with the restore of another group's backup, or a forced recovery.</param>
/// <param name="RestoredUpTo">The transaction number up to which timers come from a backup.</param>
internal readonly record struct EffectControl(string? Origin, EffectKinds Paused, bool IsCopy, long RestoredUpTo)
{
    private static ReadOnlySpan<byte> Key => [(byte)RowKind.EffectControl];

    public static EffectControl Read(IRowReader rows) => rows.Seek(Key, SeekMode.At) is { } row ? Decode(row) : default;

    public static EffectControl Decode(StoredRow row)
    {
        var reader = new WireReader(row.Value);
        return new EffectControl(
            reader.OptionalText(), (EffectKinds)reader.Choice((byte)EffectKinds.All, "pause"), reader.Bool(), reader.Index());
    }

    public StoredRow ToRow()
    {
        var writer = new WireWriter(64);
        writer.OptionalText(Origin);
        writer.Byte((byte)Paused);
        writer.Bool(IsCopy);
        writer.Index(RestoredUpTo);
        return StoredRow.Of(Key, writer.ToArray());
    }

    public EffectControl WithPause(EffectKinds kinds, bool isPaused)
    {
        var paused = isPaused ? Paused | kinds : Paused & ~kinds;
        return this with { Paused = paused, IsCopy = IsCopy && paused != EffectKinds.None };
    }

    /// <summary>
    /// Returns this row as it must be after a restore. If the backup is from another group, that group may still be running and
    /// sending the same messages. Only an operator can know that, so all timers and messages are paused.
    /// </summary>
    public EffectControl AfterRestore(EffectControl backup, StateHeader backupHeader, Epoch epoch)
    {
        // A new group has no origin, and a snapshot that is restored without its backup has nothing else.
        var isForeign = epoch.IsForeign || (backupHeader.IsInitialized && (Origin is null || Origin != backup.Origin));
        var paused = isForeign ? EffectKinds.All : Paused | backup.Paused;
        return new EffectControl(Origin, paused, isForeign || IsCopy || backup.IsCopy, backupHeader.LastNumber);
    }
}
