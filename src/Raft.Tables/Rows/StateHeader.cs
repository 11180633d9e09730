using Raft.Actors.Protocol.Primitives;

namespace Raft.Tables.Rows;

/// <summary>The library's own row in a typed state. A new state has none, which reads as the default.</summary>
/// <param name="IsInitialized">Whether the initial state has been stored.</param>
/// <param name="LastNumber">The last <see cref="CommandContext.TransactionNumber"/>, or the number to continue after.</param>
/// <param name="DueEpoch">The epoch that the application has yet to see; null if there is none.</param>
internal readonly record struct StateHeader(bool IsInitialized, long LastNumber, Epoch? DueEpoch)
{
    /// <summary>Whether the pause that follows a forced recovery is yet to be logged. Timers and messages wait for it.</summary>
    public bool IsPauseDue => DueEpoch is { Cause: EpochCause.Recovery };

    public static StateHeader Read(IRowReader rows) =>
        rows.Seek(RowKeys.Header, SeekMode.At) is { } row ? Decode(row) : default;

    public static StateHeader Decode(StoredRow row)
    {
        var reader = new WireReader(row.Value);
        var header = new StateHeader(reader.Bool(), reader.Index(), DueEpoch: null);
        if (!reader.Bool())
        {
            return header;
        }

        var cause = (EpochCause)reader.Choice((byte)EpochCause.Bootstrap, "epoch cause");
        return header with { DueEpoch = new Epoch(cause, reader.Signed(), reader.Signed(), reader.Signed()) };
    }

    public StoredRow ToRow()
    {
        var writer = new WireWriter(48);
        writer.Bool(IsInitialized);
        writer.Index(LastNumber);
        writer.Bool(DueEpoch is not null);
        if (DueEpoch is { } epoch)
        {
            writer.Byte((byte)epoch.Cause);
            writer.Signed(epoch.Revision);
            writer.Signed(epoch.Timestamp);
            writer.Signed(epoch.LogTime);
        }

        return StoredRow.Of(RowKeys.Header, writer.ToArray());
    }
}
