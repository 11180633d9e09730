using Raft.Actors.Protocol.Primitives;
using Raft.Backups.Stores;

namespace Raft.Backups;

/// <summary>A verified backup in a seekable stream, which can be read again in today's format.</summary>
internal sealed class VerifiedBackup
{
    private readonly ObjectCodec _codec;
    private readonly Stream _stored;
    private readonly long _start;
    private Format3Backup? _format3;

    private VerifiedBackup(ObjectCodec codec, Stream stored) => (_codec, _stored, _start) = (codec, stored, stored.Position);

    /// <summary>The manifest of what <see cref="Open"/> returns.</summary>
    public BackupManifest Manifest { get; private set; } = null!;

    /// <summary>Verifies a whole backup.</summary>
    /// <param name="codec">Decodes the backup.</param>
    /// <param name="stored">The backup as it is stored, positioned at its start.</param>
    /// <param name="groups">The groups that the caller needs; empty for all.</param>
    /// <param name="cancellationToken">Cancels the read.</param>
    /// <param name="observe">Wraps the stored stream in each pass, to report progress.</param>
    /// <exception cref="InvalidDataException">The backup is damaged, or this release cannot read one of these groups.</exception>
    public static async Task<VerifiedBackup> VerifyAsync(
        ObjectCodec codec, Stream stored, IReadOnlyList<string> groups, CancellationToken cancellationToken,
        Func<Stream, Stream>? observe = null)
    {
        var backup = new VerifiedBackup(codec, stored);
        using var decoded = backup.Open(observe);
        var reader = new BackupReader(decoded) { AcceptsFormat3 = true, WantedGroups = groups };
        backup.Manifest = await BackupClient.VerifyRecordsAsync(reader, cancellationToken).ConfigureAwait(false);
        if (!reader.IsFormat3)
        {
            return backup;
        }

        try
        {
            using var surveyed = backup.Open(observe);
            backup._format3 = await Format3Backup.SurveyAsync(backup.Manifest, surveyed, cancellationToken).ConfigureAwait(false);
            using var converted = backup.Open(observe);
            backup.Manifest = await new BackupReader(converted).VerifyAsync(cancellationToken).ConfigureAwait(false);
            return backup;
        }
        catch (MalformedMessageException malformed)
        {
            throw Format3Backup.Invalid(malformed.Message);
        }
    }

    /// <summary>Returns the decoded backup, from its start. Use only one such stream at a time.</summary>
    public Stream Open(Func<Stream, Stream>? observe = null)
    {
        _stored.Position = _start;
        var decoded = _codec.DecodeBackup(observe?.Invoke(_stored) ?? _stored);
        return _format3?.Convert(decoded) ?? decoded;
    }
}
