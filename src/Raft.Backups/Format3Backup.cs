using System.Buffers;
using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.Storage.Restore;
using Raft.Actors.Storage.Snapshots;
using Raft.Backups.Stores;
using Raft.Tables.Outbox;
using Raft.Tables.Rows;

namespace Raft.Backups;

/// <summary>
/// Converts a backup of format 3, which commit 8e21cee7 wrote, to the formats of level 1 while it is read. No server sees the old
/// bytes, so the restore works in a group at any level.
/// </summary>
/// <remarks>Both sides of the conversion are frozen, so it spells out their bytes instead of calling today's writers.</remarks>
internal sealed class Format3Backup
{
    public static readonly byte Version = StoredFormats.Backup.Oldest;

    private readonly BackupManifest _manifest;
    private readonly Dictionary<int, Entities> _entitiesByPart = [];

    private Format3Backup(BackupManifest manifest) => _manifest = manifest;

    /// <summary>Reads a manifest. Its sizes and checksums are those of the unconverted parts.</summary>
    /// <param name="payload">The manifest's record.</param>
    /// <param name="wanted">The groups that the caller needs; empty for all. Other partitioned groups are left out.</param>
    /// <exception cref="InvalidDataException">The manifest is invalid, or a wanted group is partitioned.</exception>
    public static BackupManifest ReadManifest(ReadOnlyMemory<byte> payload, IReadOnlyList<string> wanted)
    {
        var groups = BackupFormat.Read<Manifest>(payload).Groups;
        var partitioned = groups.Where(static group => group is not { Parts: [{ Slot: null }] }).ToList();
        var refused = partitioned.Select(static group => group?.Name).Where(name => wanted.Count == 0 || wanted.Contains(name));
        if (refused.Any())
        {
            throw new InvalidDataException(
                $"this release cannot read the backup's partitioned groups: {string.Join(", ", refused)}. Name only the other "
                + "groups, as with --group. To keep a partitioned group's data, run the build that wrote it, and copy the data "
                + "through your application into an unpartitioned group");
        }

        var manifest = BackupFormat.Read<JsonObject>(payload);
        manifest["groups"] = new JsonArray([.. groups.Index().Where(group => !partitioned.Contains(group.Item)).Select(group =>
        {
            var converted = manifest["groups"]![group.Index]!.DeepClone();
            converted["part"] = converted["parts"]![0]!.DeepClone();
            return converted;
        })]);
        return BackupFormat.ReadManifest(BackupFormat.Write(manifest));
    }

    /// <summary>Reads a verified backup once, because today's format begins with what the old one has at its end.</summary>
    public static async Task<Format3Backup> SurveyAsync(BackupManifest manifest, Stream decoded, CancellationToken token)
    {
        var backup = new Format3Backup(manifest);
        var reader = new BackupReader(decoded) { AcceptsFormat3 = true };
        foreach (var part in manifest.Groups.Select(static group => group.Part).Where(static part => part.LastOffset is not null))
        {
            var entities = backup._entitiesByPart[part.Number] = new Entities();
            await entities.SurveyAsync(reader.BlocksOfAsync(part, token)).ConfigureAwait(false);
        }

        return backup;
    }

    /// <summary>Returns the converted backup, which owns the old one.</summary>
    public Stream Convert(Stream decoded) => new ConvertedStream(decoded, token => ConvertAsync(decoded, token));

    public static InvalidDataException Invalid(string problem) =>
        new($"the backup of format {Version} is invalid: {problem}; use another backup");

    private static bool IsKeyHeader(ReadOnlySpan<byte> block) => block.Length == 20 && block.StartsWith("RKV\u0003"u8);

    /// <summary>Adds a clock at zero to the first block of a key-value store, and "no expiry" to each entry.</summary>
    private static byte[] ConvertKeys(ReadOnlySpan<byte> block, bool isFirst)
    {
        const int EntryHeaderBytes = 16;
        if (isFirst)
        {
            return [.. "RKV"u8, StoredFormats.Keys.Oldest, .. block[4..], .. new byte[2 * sizeof(long)]];
        }

        var writer = new WireWriter(block.Length);
        while (!block.IsEmpty)
        {
            var header = Take(ref block, EntryHeaderBytes);
            writer.Raw(header);
            writer.Raw(new byte[sizeof(long)]);
            writer.Raw(Take(ref block, BinaryPrimitives.ReadInt32LittleEndian(header[8..])));
            writer.Raw(Take(ref block, BinaryPrimitives.ReadInt32LittleEndian(header[12..])));
        }

        return writer.ToArray();
    }

    /// <summary>
    /// Keeps the IDs of pending messages. They were GROUP-TIME-0-NUMBER-POSITION, and today's lack the 0. So the time moves into
    /// the group's name, and the time in the row's key becomes that 0 (see <see cref="OutboxId.SentAt"/>).
    /// </summary>
    private static byte[] ConvertRows(ReadOnlySpan<byte> block, bool isFirst)
    {
        var writer = new WireWriter(block.Length);
        writer.Raw(Take(ref block, isFirst ? "rows/4\n"u8.Length : 0));
        Span<byte> length = new byte[sizeof(int)];
        while (!block.IsEmpty)
        {
            var bytes = Take(ref block, BinaryPrimitives.ReadInt32LittleEndian(Take(ref block, sizeof(int))));
            bytes = bytes.IsEmpty ? bytes : ConvertRow(StoredRow.Parse(bytes)).Bytes.Span;
            BinaryPrimitives.WriteInt32LittleEndian(length, bytes.Length);
            writer.Raw(length);
            writer.Raw(bytes);
        }

        return writer.ToArray();
    }

    private static StoredRow ConvertRow(StoredRow row)
    {
        var kind = RowKeys.KindOf(row.KeySpan);
        if (kind is not (RowKind.Outbox or RowKind.Attempts))
        {
            return row;
        }

        var time = MessageRows.MessageIdOf(row.KeySpan).Timestamp;
        var reader = new WireReader(row.Value);
        var writer = new WireWriter(row.Length);
        if (kind == RowKind.Outbox)
        {
            writer.Text(FormattableString.Invariant($"{reader.Text()}-{time}"));
        }

        writer.Raw(reader.Unread.Span);
        return StoredRow.Of([.. row.KeySpan[..^sizeof(long)], .. new byte[sizeof(long)]], writer.ToArray());
    }

    private static ReadOnlySpan<byte> Take(scoped ref ReadOnlySpan<byte> block, int count)
    {
        var taken = (uint)count <= block.Length ? block[..count] : throw Invalid("a block ends within an entry");
        block = block[count..];
        return taken;
    }

    // The states of locks and of low-level state machines have not changed.
    private static async IAsyncEnumerable<ReadOnlyMemory<byte>> ConvertStateAsync(IAsyncEnumerable<ReadOnlyMemory<byte>> blocks)
    {
        var (hasKeys, hasRows) = (false, false);
        await foreach (var (position, block) in blocks.Index().ConfigureAwait(false))
        {
            var isFirst = position == 0;
            hasKeys |= isFirst && IsKeyHeader(block.Span);
            hasRows |= isFirst && block.Span.StartsWith("rows/4\n"u8);
            yield return hasKeys ? ConvertKeys(block.Span, isFirst) : hasRows ? ConvertRows(block.Span, isFirst) : block;
        }
    }

    private async IAsyncEnumerable<ReadOnlyMemory<byte>> ConvertAsync(
        Stream decoded, [EnumeratorCancellation] CancellationToken token)
    {
        var reader = new BackupReader(decoded) { AcceptsFormat3 = true };
        var records = new BackupRecords();
        var groups = new List<BackupGroup>();
        records.Append(RecordKind.Header, BackupFormat.Write(_manifest.Id));
        foreach (var group in _manifest.Groups)
        {
            var (read, written) = (default(BlockDigest), default(BlockDigest));
            var blocks = reader.BlocksOfAsync(group.Part, token).Select(block =>
            {
                read = read.Add(block.Span);
                return block;
            });
            var converted = _entitiesByPart.GetValueOrDefault(group.Part.Number)?.ConvertAsync(blocks);
            records.Append(RecordKind.Part, []);
            await foreach (var block in (converted ?? ConvertStateAsync(blocks)).ConfigureAwait(false))
            {
                written = written.Add(block.Span);
                records.Append(RecordKind.Block, block.Span);
                yield return records.Take();
            }

            var part = read == group.Part.Digest ? group.Part : throw Invalid("it has changed since it was verified");
            part = part with { Number = groups.Count + 1, Bytes = written.Bytes, Checksum = written.Checksum };
            groups.Add(group with { Part = part });
        }

        records.Append(RecordKind.Manifest, BackupFormat.Write(_manifest with { Groups = [.. groups] }));
        yield return records.Take();
    }

    private sealed record Manifest(Group?[] Groups);

    private sealed record Group(string Name, Part?[] Parts);

    private sealed record Part(int? Slot = null);

    /// <summary>
    /// Converts the commands that restored entities to the items of a state transfer. It keeps a few numbers per entity and the
    /// headers of the snapshots in memory, but no event and no snapshot.
    /// </summary>
    private sealed class Entities
    {
        private const byte BeginItem = 1, HeadItem = 2, SnapshotItem = 3, PartItem = 4, EventItem = 5, EndItem = 6;
        private const int BlockBytes = 60 * 1024;

        // The spacing of the sparse index, as in EventRow.
        private const int StretchWeight = 64 * 1024, MinEventWeight = 512;

        private readonly OrderedDictionary<string, Entity> _entities = new(StringComparer.Ordinal);
        private (long LastPosition, byte[] Gaps, long Changes)? _totals;
        private bool _isSurveyed;

        // The old items, and the snapshot parts among them, that this pass has read.
        private long _items;
        private long _parts;

        public async Task SurveyAsync(IAsyncEnumerable<ReadOnlyMemory<byte>> blocks)
        {
            await ConvertCommandsAsync(blocks).LongCountAsync().ConfigureAwait(false);
            _isSurveyed = _totals is not null ? true : throw Invalid($"the entities are incomplete after item {_items}");
            foreach (var entity in _entities.Values)
            {
                entity.AtEnd = entity.Current;
            }
        }

        public async IAsyncEnumerable<ReadOnlyMemory<byte>> ConvertAsync(IAsyncEnumerable<ReadOnlyMemory<byte>> blocks)
        {
            var heads = _entities.SelectMany(pair => WriteHead(pair.Key, pair.Value)).Prepend(WriteBegin());
            var block = new ArrayBufferWriter<byte>();
            var count = 0L;
            block.Write([StoredFormats.EntityTransfer.Oldest]);
            await foreach (var item in heads.ToAsyncEnumerable().Concat(ConvertCommandsAsync(blocks)).ConfigureAwait(false))
            {
                count++;
                block.Write(item);
                if (block.WrittenCount >= BlockBytes)
                {
                    yield return block.WrittenMemory;
                    block.ResetWrittenCount();
                    block.Write([StoredFormats.EntityTransfer.Oldest]);
                }
            }

            block.Write(Item(EndItem, [count]));
            yield return block.WrittenMemory;
        }

        private static byte[] Item(byte kind, ReadOnlySpan<long> numbers, ReadOnlySpan<byte> rest = default)
        {
            var writer = new WireWriter(rest.Length + 64);
            writer.Byte(kind);
            foreach (var number in numbers)
            {
                writer.Index(number);
            }

            writer.Raw(rest);
            return writer.ToArray();
        }

        // No starting point, the totals, the skipped offsets, and no gap of a term.
        private byte[] WriteBegin() => Item(
            BeginItem, [0, 0, _entities.Count, _totals!.Value.LastPosition, _totals.Value.Changes],
            [.. _totals.Value.Gaps, 0, 0, 0]);

        private IEnumerable<byte[]> WriteHead(string name, Entity entity)
        {
            var writer = new WireWriter(64);
            writer.Text(name);
            var (last, stretch) = entity.AtEnd;
            var snapshots = entity.Snapshots ?? [];
            long[] numbers = [last, entity.Highest, stretch, entity.DeletedTo, _totals!.Value.Changes, snapshots.Count];
            foreach (var number in numbers)
            {
                writer.Index(number);
            }

            // No last change, no unfinished snapshot and no import. The entity has written.
            writer.Raw([0, 0, 0, 0, 1]);
            return snapshots.Prepend(Item(HeadItem, [entity.Id], writer.ToArray()));
        }

        private async IAsyncEnumerable<byte[]> ConvertCommandsAsync(IAsyncEnumerable<ReadOnlyMemory<byte>> blocks)
        {
            (_items, _parts) = (0, 0);
            foreach (var entity in _entities.Values)
            {
                entity.Current = default;
            }

            // A command continues in the next block if its block has the maximum size.
            var command = new ArrayBufferWriter<byte>();
            await foreach (var block in blocks.ConfigureAwait(false))
            {
                var hasRoom = command.WrittenCount < BackupFormat.MaxPayloadBytes;
                command.Write(hasRoom ? block.Span : throw Invalid("a command of the entities does not end"));
                if (block.Length < IStateMachineSnapshot.MaxBlockBytes)
                {
                    foreach (var item in ConvertCommand(command.WrittenMemory))
                    {
                        yield return item;
                    }

                    command.ResetWrittenCount();
                }
            }
        }

        // A command has version 1, kind 7, an empty ID, the count of earlier items, three lists, and the last position.
        private List<byte[]> ConvertCommand(ReadOnlyMemory<byte> command)
        {
            var reader = new WireReader(command);
            if ((reader.Byte(), reader.Byte(), reader.Byte(), reader.Index()) != (1, 7, 0, _items))
            {
                throw Invalid($"the entities are out of order after item {_items}");
            }

            var items = new List<byte[]>();
            for (var count = reader.Count(1); count > 0; count--, _items++)
            {
                var (name, deletedTo, highest) = (reader.Text(), reader.Index(), reader.Index());
                _entities.TryAdd(name, new Entity(_entities.Count + 1, deletedTo));
                _entities[name].Highest = Math.Max(_entities[name].Highest, highest);
            }

            for (var count = reader.Count(1); count > 0; count--, _items++)
            {
                items.Add(ConvertEvent(ref reader));
            }

            for (var count = reader.Count(1); count > 0; count--, _items++)
            {
                items.Add(ConvertPart(ref reader));
            }

            // Only the last command has a last position. The skipped offsets and a flag follow it.
            if (reader.Signed() is >= 0 and var lastPosition)
            {
                _totals = reader.Unread.Span is [.. var gaps, 0]
                    ? (lastPosition, gaps.ToArray(), Changes: _parts + 1)
                    : throw Invalid("the entities end with an import");
            }

            return items;
        }

        private byte[] ConvertEvent(ref WireReader reader)
        {
            var (position, entity) = (reader.Index(), Find(reader.Text()));

            // The writer, number, time, serializer, two manifests, payload and tags have the same bytes in both formats.
            var start = reader.Unread;
            var (_, number, _, _) = (reader.Bytes(), reader.Index(), reader.Signed(), reader.Signed());
            _ = (reader.Bytes(), reader.Bytes(), reader.Bytes());
            for (var tags = reader.Count(1); tags > 0; tags--)
            {
                reader.Bytes();
            }

            var content = start.Span[..^reader.Remaining];
            var (previous, stretch) = entity.Current;
            stretch += Math.Max(MinEventWeight, content.Length);
            entity.Current = (position, stretch < StretchWeight ? stretch : 0);
            entity.Highest = Math.Max(entity.Highest, number);
            return Item(EventItem, [position, previous, entity.Id, entity.Current.Stretch], content);
        }

        private byte[] ConvertPart(ref WireReader reader)
        {
            var (entity, _, _) = (Find(reader.Text()), reader.Bytes(), reader.Index());

            // The header: the number, time, serializer, manifest and count of parts.
            var start = reader.Unread;
            _ = (reader.Index(), reader.Signed(), reader.Signed(), reader.Bytes(), reader.Index());
            var header = start.Span[..^reader.Remaining];
            var part = reader.Int();
            start = reader.Unread;
            reader.Bytes();

            // A snapshot's parts follow one another, and its ID is the stamp of the first.
            var stamp = ++_parts;
            if (part == 0 && !_isSurveyed)
            {
                (entity.Snapshots ??= []).Add(Item(SnapshotItem, [entity.Id, stamp], header));
            }

            return part < stamp
                ? Item(PartItem, [stamp, stamp - part, part], start.Span[..^reader.Remaining])
                : throw Invalid($"a snapshot begins with part {part}");
        }

        private Entity Find(string name) => _entities.GetValueOrDefault(name) ?? throw Invalid($"entity '{name}' is not listed");

        private sealed record Entity(int Id, long DeletedTo)
        {
            public long Highest { get; set; }

            /// <summary>The position and the stretch of the last event that this pass has read.</summary>
            public (long Last, int Stretch) Current { get; set; }

            public (long Last, int Stretch) AtEnd { get; set; }

            public List<byte[]>? Snapshots { get; set; }
        }
    }

    private sealed class ConvertedStream(Stream old, Func<CancellationToken, IAsyncEnumerable<ReadOnlyMemory<byte>>> convert)
        : SequentialStream
    {
        private IAsyncEnumerator<ReadOnlyMemory<byte>>? _records;
        private ReadOnlyMemory<byte> _unread;

        public override bool CanRead => true;

        public override async ValueTask<int> ReadAsync(Memory<byte> buffer, CancellationToken cancellationToken = default)
        {
            _records ??= convert(cancellationToken).GetAsyncEnumerator(CancellationToken.None);
            if (_unread.IsEmpty && await _records.MoveNextAsync().ConfigureAwait(false))
            {
                _unread = _records.Current;
            }

            var count = Math.Min(buffer.Length, _unread.Length);
            _unread[..count].CopyTo(buffer);
            _unread = _unread[count..];
            return count;
        }

        protected override void Dispose(bool disposing)
        {
            old.Dispose();
            base.Dispose(disposing);
        }
    }
}
