using Raft.Actors.Protocol.Serialization;
using Raft.Actors.StateMachine.Outbox;

namespace Raft.Actors.StateMachine.Typed;

/// <summary>
/// The snapshot of a typed state machine: its timers and outbox, if it has any, and then the <see cref="JsonSnapshot"/> of its
/// state. Each block of the first part starts with a zero byte, which JSON cannot.
/// </summary>
internal sealed class TypedSnapshot(ICanonicalSnapshot state, PendingTimer[] timers, PendingMessage[] messages)
    : ICanonicalSnapshot
{
    private const byte EffectsTag = 0;
    private const byte FormatVersion = 1;

    public string Format => $"typed/{FormatVersion} {state.Format}";

    public IEnumerable<ReadOnlyMemory<byte>> Blocks() => EffectBlocks(hasPayloads: true).Concat(state.Blocks());

    // A payload keeps the spelling of the release that wrote it, so it differs between a replica that has restored it and one
    // that has replayed its command after an upgrade.
    public IEnumerable<ReadOnlyMemory<byte>> CanonicalBlocks() =>
        EffectBlocks(hasPayloads: false).Concat(state.CanonicalBlocks());

    public void Dispose() => state.Dispose();

    private static void WritePayload(BinaryWriter writer, EncodedPayload payload)
    {
        writer.Write((byte)payload.Format);
        writer.Write7BitEncodedInt(payload.Length);
        writer.Write(payload.Bytes.Span);
    }

    private static EncodedPayload ReadPayload(BinaryReader reader)
    {
        var format = (PayloadFormat)reader.ReadByte();
        var length = reader.Read7BitEncodedInt();
        return length <= reader.BaseStream.Length - reader.BaseStream.Position
            ? new EncodedPayload(format, reader.ReadBytes(length))
            : throw new InvalidDataException("the snapshot's timers and outbox are truncated");
    }

    private static PendingTimer ReadTimer(BinaryReader reader) => new(
        EffectFormat.ReadTimerId(reader), EffectFormat.ReadString(reader), reader.Read7BitEncodedInt64(), reader.ReadBoolean(),
        ReadPayload(reader));

    private static PendingMessage ReadMessage(BinaryReader reader) =>
        new(EffectFormat.ReadOutboxId(reader), EffectFormat.ReadString(reader), ReadPayload(reader));

    private IEnumerable<ReadOnlyMemory<byte>> EffectBlocks(bool hasPayloads)
    {
        if (timers.Length == 0 && messages.Length == 0)
        {
            yield break;
        }

        using var effects = new StreamSnapshot(stream => WriteEffects(new BinaryWriter(stream), hasPayloads));
        foreach (var block in effects.Blocks())
        {
            yield return (byte[])[EffectsTag, .. block.Span];
        }
    }

    private void WriteEffects(BinaryWriter writer, bool hasPayloads)
    {
        writer.Write(FormatVersion);
        EffectFormat.WriteAll(writer, timers, (_, timer) =>
        {
            EffectFormat.Write(writer, timer.Id);
            EffectFormat.WriteString(writer, timer.Name);
            writer.Write7BitEncodedInt64(timer.Due);
            writer.Write(timer.IsWallClock);
            WritePayload(writer, hasPayloads ? timer.Command : EncodedPayload.None);
        });
        EffectFormat.WriteAll(writer, messages, (_, message) =>
        {
            EffectFormat.Write(writer, message.Id);
            EffectFormat.WriteString(writer, message.Key);
            WritePayload(writer, hasPayloads ? message.Payload : EncodedPayload.None);
        });
    }

    /// <summary>Reads a snapshot, and installs all its parts together.</summary>
    /// <param name="state">The restore of the state.</param>
    /// <param name="handlers">The handlers, which must cover the command of each timer.</param>
    /// <param name="install">Installs the timers and the outbox.</param>
    internal sealed class Reader(IStateMachineRestore state, HandlerTable handlers, Action<TimerTable, OutboxTable> install)
        : IStateMachineRestore
    {
        private readonly TimerTable _timers = new();
        private readonly OutboxTable _outbox = new();

        // Null once the first block of the state has arrived.
        private MemoryStream? _effects = new();

        public void Add(ReadOnlyMemory<byte> block)
        {
            if (_effects is not null && block.Span is [EffectsTag, .. var effects])
            {
                _effects.Write(effects);
                return;
            }

            if (_effects is { Length: > 0 })
            {
                ReadEffects(_effects);
            }

            _effects = null;
            state.Add(block);
        }

        public void Check() => state.Check();

        public void Complete()
        {
            state.Complete();
            install(_timers, _outbox);
        }

        public void Dispose()
        {
            _effects?.Dispose();
            state.Dispose();
        }

        private void ReadEffects(MemoryStream stream)
        {
            stream.Position = 0;
            using var reader = new BinaryReader(stream);
            if (reader.ReadByte() is not FormatVersion and var version)
            {
                throw new InvalidDataException(
                    $"the snapshot's timers and outbox have format {version}, which needs a later release of RaftAkka");
            }

            foreach (var timer in EffectFormat.ReadAll(reader, ReadTimer))
            {
                // A release that cannot fire a timer is refused now, while the other servers still run the previous one.
                _ = handlers.DecodeTimerCommand(timer);
                _timers.Set(timer);
            }

            EffectFormat.ReadAll(reader, ReadMessage).ForEach(_outbox.Add);
        }
    }
}
