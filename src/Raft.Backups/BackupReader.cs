using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.Storage.Restore;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Backups;

/// <summary>
/// Reads the records of a backup in order, and verifies each before returning it. Methods throw
/// <see cref="InvalidDataException"/> if the backup is truncated or damaged. See <see cref="BackupRecords"/>.
/// </summary>
internal sealed class BackupReader(Stream input)
{
    private readonly List<BlockDigest> _parts = [];
    private byte[] _buffer = new byte[64 * 1024];
    private uint _checksum;
    private Guid? _id;

    /// <summary>The number of bytes read so far.</summary>
    public long Bytes { get; private set; }

    public RecordKind Kind { get; private set; }

    /// <summary>The current record's payload, which is valid until the next record is read.</summary>
    public ReadOnlyMemory<byte> Payload { get; private set; }

    /// <summary>Called after each record has been read.</summary>
    public Func<BackupReader, ValueTask>? OnRecord { get; init; }

    /// <summary>Whether a backup of format 3 is read too. Only <see cref="Format3Backup"/> can use its blocks.</summary>
    public bool AcceptsFormat3 { get; init; }

    public bool IsFormat3 { get; private set; }

    /// <summary>The groups that the caller needs from a backup of format 3; empty for all.</summary>
    public IReadOnlyList<string> WantedGroups { get; init; } = [];

    /// <summary>Reads the whole backup, and returns its manifest.</summary>
    /// <exception cref="BackupException">The backup ends with the reason why writing it failed.</exception>
    public async Task<BackupManifest> VerifyAsync(CancellationToken cancellationToken)
    {
        var manifest = await ReadToManifestAsync(cancellationToken).ConfigureAwait(false);
        return await input.ReadAsync(new byte[1], cancellationToken).ConfigureAwait(false) == 0
            ? manifest
            : throw new InvalidDataException($"the backup ends at byte {Bytes}, but is followed by other data");
    }

    /// <summary>Reads the remaining records, and returns the manifest if the backup has everything that it lists.</summary>
    public async Task<BackupManifest> ReadToManifestAsync(CancellationToken cancellationToken)
    {
        while (Kind != RecordKind.Manifest)
        {
            await ReadAsync(cancellationToken).ConfigureAwait(false);
        }

        var manifest = IsFormat3 ? Format3Backup.ReadManifest(Payload, WantedGroups) : BackupFormat.ReadManifest(Payload);
        foreach (var part in manifest.Groups.Select(static group => group.Part))
        {
            if (part.Number > _parts.Count || _parts[part.Number - 1] != part.Digest)
            {
                throw new InvalidDataException(
                    $"the backup lacks the data that its manifest lists as part {part.Number}; use another backup");
            }
        }

        return manifest.Id == _id
            ? manifest
            : throw new InvalidDataException($"the file lacks the header of backup {manifest.Id}; use another backup");
    }

    /// <summary>Skips to a later part, and enumerates its blocks. Each is valid until the next one is requested.</summary>
    public async IAsyncEnumerable<ReadOnlyMemory<byte>> BlocksOfAsync(
        BackupPart part, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        while (_parts.Count < part.Number && Kind != RecordKind.Manifest)
        {
            await ReadAsync(cancellationToken).ConfigureAwait(false);
        }

        if (_parts.Count != part.Number || Kind != RecordKind.Part)
        {
            throw new InvalidDataException($"the backup does not have part {part.Number} where its manifest lists it");
        }

        while (await ReadAsync(cancellationToken).ConfigureAwait(false) is not (RecordKind.Part or RecordKind.Manifest))
        {
            if (Kind == RecordKind.Block)
            {
                yield return Payload;
            }
        }
    }

    /// <summary>Reads the next record, and returns its kind.</summary>
    public async ValueTask<RecordKind> ReadAsync(CancellationToken cancellationToken)
    {
        if (Bytes == 0)
        {
            CheckMagic((await FillAsync(BackupRecords.Magic.Length, cancellationToken).ConfigureAwait(false)).Span);
        }

        var start = Bytes;
        var prefix = await FillAsync(BackupRecords.PrefixBytes, cancellationToken).ConfigureAwait(false);
        var kind = (RecordKind)prefix.Span[0];
        var length = BinaryPrimitives.ReadInt32LittleEndian(prefix.Span[1..]);
        if (length is < 0 or > BackupFormat.MaxPayloadBytes)
        {
            throw Damaged(start);
        }

        _checksum = Crc32C.Continue(_checksum, prefix.Span);
        var rest = await FillAsync(length + sizeof(uint), cancellationToken).ConfigureAwait(false);
        _checksum = Crc32C.Continue(_checksum, rest.Span[..length]);
        if (_checksum != BinaryPrimitives.ReadUInt32LittleEndian(rest.Span[length..]) || !Enum.IsDefined(kind))
        {
            throw Damaged(start);
        }

        Kind = kind;
        Payload = rest[..length];
        Track(start);
        if (OnRecord is not null)
        {
            await OnRecord(this).ConfigureAwait(false);
        }

        return kind;
    }

    private static InvalidDataException Damaged(long offset) =>
        new($"the backup is damaged in the record at byte {offset}; use another copy or another backup");

    private void CheckMagic(ReadOnlySpan<byte> start)
    {
        var magic = BackupRecords.Magic;
        if (!start.StartsWith(magic[..^1]))
        {
            throw new InvalidDataException($"this is not a backup: it starts with {Convert.ToHexString(start)}");
        }

        IsFormat3 = start[^1] == Format3Backup.Version;
        if (IsFormat3 && !AcceptsFormat3)
        {
            throw new InvalidDataException(
                $"the backup has format version {Format3Backup.Version}, so raftctl and the server are of different releases. "
                + "Create a backup with the raftctl of the server's release, and restore it with that of the target's");
        }

        if (!StoredFormats.Backup.IsReadable(start[^1]))
        {
            throw new InvalidDataException(StoredFormats.Backup.DescribeRefusal(start[^1]));
        }
    }

    /// <summary>Records what the current record contributes to the backup, for comparison with the manifest.</summary>
    private void Track(long offset)
    {
        switch (Kind)
        {
            case RecordKind.Header:
                _id = BackupFormat.Read<Guid>(Payload);
                break;
            case RecordKind.Part:
                _parts.Add(default);
                break;
            case RecordKind.Block when _parts.Count == 0 || Payload.Length > IStateMachineSnapshot.MaxBlockBytes:
                throw Damaged(offset);
            case RecordKind.Block:
                _parts[^1] = _parts[^1].Add(Payload.Span);
                break;
            case RecordKind.Failure:
                throw new BackupException(BackupFormat.Read<string>(Payload));
        }
    }

    private async ValueTask<ReadOnlyMemory<byte>> FillAsync(int count, CancellationToken cancellationToken)
    {
        if (_buffer.Length < count)
        {
            _buffer = new byte[Math.Max(count, 2 * _buffer.Length)];
        }

        var bytes = _buffer.AsMemory(0, count);
        var read = await input.ReadAtLeastAsync(bytes, count, throwOnEndOfStream: false, cancellationToken).ConfigureAwait(false);
        Bytes += read;
        return read == count
            ? bytes
            : throw new InvalidDataException($"the backup is truncated: it ends at byte {Bytes}, before its manifest");
    }
}
