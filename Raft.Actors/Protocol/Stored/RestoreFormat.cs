using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Protocol.Stored;

/// <summary>Serializes the steps of a manual snapshot restore: requests, log entry data and replies.</summary>
internal static class RestoreFormat
{
    private const byte Foreign = 1;
    private const byte ForWaitingGroup = 2;

    public static void Write(ref WireWriter writer, BeginRestore message)
    {
        writer.Index(message.Bytes);
        writer.Index(message.Checksum);
        writer.Index(message.LogTime);
        writer.Bool(message.IsDryRun);
    }

    public static BeginRestore ReadBegin(ref WireReader reader) =>
        new(reader.Index(), SnapshotFormat.ReadChecksum(ref reader)) { LogTime = reader.Index(), IsDryRun = reader.Bool() };

    public static void Write(ref WireWriter writer, RestoreBlock message)
    {
        writer.Index(message.RestoreId);
        writer.Index(message.Offset);
        writer.Bytes(message.Bytes.Span);
    }

    public static RestoreBlock ReadBlock(ref WireReader reader) => new(reader.Index(), reader.Index(), reader.Bytes());

    public static void Write(ref WireWriter writer, CompleteRestore message)
    {
        // COMPAT(0.4.0): its leader would ignore the saved index, but refuses this flag in a group that serves.
        WriteStep(ref writer, message with { IsForWaitingGroup = message.IsForWaitingGroup || message.Saved is not null });
        if (!message.IsUnpaused)
        {
            writer.Bool(message.Saved is not null);
        }

        if (message.Saved is { } saved)
        {
            writer.Index(saved.Term);
            writer.Index(saved.Index);
        }
    }

    public static CompleteRestore ReadComplete(ref WireReader reader)
    {
        var step = ReadStep(ref reader);
        if (reader.Remaining == 0)
        {
            return step with { IsUnpaused = true };
        }

        return reader.Bool()
            ? step with { IsForWaitingGroup = false, Saved = new SavedIndex(reader.Index(), reader.Index()) }
            : step;
    }

    public static void Write(ref WireWriter writer, SnapshotRestored message)
    {
        writer.Index(message.Index);
        writer.Index(message.Term);
        writer.Index(message.Size);
    }

    public static SnapshotRestored ReadRestored(ref WireReader reader) => new(reader.Index(), reader.Index(), reader.Index());

    /// <summary>Writes the response to a client, which also has the field that is not stored.</summary>
    public static void WriteResponse(ref WireWriter writer, SnapshotRestored message)
    {
        Write(ref writer, message);
        writer.Index(message.ExpiredKeys);
    }

    public static SnapshotRestored ReadResponse(ref WireReader reader) =>
        ReadRestored(ref reader) with { ExpiredKeys = reader.Remaining > 0 ? reader.Index() : 0 };

    /// <summary>Encodes a restore step as log entry data. A flag distinguishes a cancellation from a beginning.</summary>
    public static EncodedPayload Encode(RestoreRequest step)
    {
        var writer = new WireWriter(step is RestoreBlock { Bytes.Length: var length } ? length + 32 : 32);
        writer.Byte(StoredFormats.RestoreStep.Written);
        switch (step)
        {
            case BeginRestore begin:
                writer.Bool(false);
                Write(ref writer, begin);
                break;
            case CancelRestore cancel:
                writer.Bool(true);
                writer.Index(cancel.RestoreId);
                break;
            case RestoreBlock block:
                Write(ref writer, block);
                break;
            case CompleteRestore complete:
                WriteStep(ref writer, complete);
                writer.Bool(complete.IsChecked);
                break;
            default:
                throw new ArgumentException($"{step.GetType().Name} is not a restore step", nameof(step));
        }

        return new EncodedPayload(PayloadFormat.Bytes, writer.ToArray());
    }

    /// <summary>
    /// Decodes a restore step from log entry data. The bytes of a <see cref="RestoreBlock"/> are a slice of the input, not a
    /// copy.
    /// </summary>
    /// <exception cref="MalformedMessageException">The data is malformed or was written by a later version.</exception>
    public static RestoreRequest Decode(EntryKind kind, EncodedPayload data)
    {
        var reader = new WireReader(data.Bytes);
        StoredFormats.RestoreStep.Check(reader.Byte());
        RestoreRequest step = kind switch
        {
            EntryKind.BeginRestore => reader.Bool() ? new CancelRestore(reader.Index()) : ReadBegin(ref reader),
            EntryKind.RestoreBlock => ReadBlock(ref reader),
            _ => ReadStep(ref reader) with { IsChecked = reader.Bool() },
        };
        reader.End();
        return step;
    }

    private static void WriteStep(ref WireWriter writer, CompleteRestore step)
    {
        writer.Index(step.RestoreId);
        writer.Byte((byte)((step.IsForeign ? Foreign : 0) | (step.IsForWaitingGroup ? ForWaitingGroup : 0)));
    }

    private static CompleteRestore ReadStep(ref WireReader reader)
    {
        var id = reader.Index();
        var flags = reader.Choice(Foreign | ForWaitingGroup, "set of restore flags");
        return new CompleteRestore(id) { IsForeign = (flags & Foreign) != 0, IsForWaitingGroup = (flags & ForWaitingGroup) != 0 };
    }
}
