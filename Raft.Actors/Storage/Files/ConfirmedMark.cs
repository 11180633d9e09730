using System.Globalization;
using System.Text;
using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Storage.Files;

/// <summary>
/// Maintains the <c>confirmed</c> file, a lower bound on the last journal event that the server acknowledged. In the journal,
/// a torn write looks the same as an acknowledged write whose data was lost; this file distinguishes them. It may lag behind
/// the journal: it is written about once per second without fsync, and synced at shutdown.
/// </summary>
/// <remarks>
/// Two sector-sized slots are written alternately, so that a crash during one write leaves the other intact. A sequence
/// number is recorded only after its event is durable.
/// </remarks>
internal sealed class ConfirmedMark : IDisposable
{
    /// <summary>The file's name.</summary>
    public const string FileName = "confirmed";

    private const int SlotBytes = 512;
    private const int SlotCount = 2;

    private readonly string _persistenceId;
    private readonly IFile _file;
    private long _last;
    private int _nextSlot;

    private ConfirmedMark(IFileSystem fileSystem, string path, string persistenceId, long last)
    {
        _persistenceId = persistenceId;
        _last = last;
        var slot = Encode(last);
        AtomicFile.Replace(fileSystem, path, _ => [.. slot, .. slot], isDurable: true);
        _file = fileSystem.Open(path, FileAccess.Write, FileShare.ReadWrite | FileShare.Delete);
    }

    /// <summary>
    /// Returns the last acknowledged sequence number from a directory's <c>confirmed</c> file, or 0 if the file is missing or
    /// invalid.
    /// </summary>
    public static long Read(IFileSystem fileSystem, string directory, string persistenceId)
    {
        var path = Path.Combine(directory, FileName);
        if (!fileSystem.FileExists(path))
        {
            return 0;
        }

        var bytes = new byte[SlotBytes * SlotCount];
        using var file = fileSystem.Open(path, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        var length = file.Read(bytes, 0);
        return Enumerable.Range(0, SlotCount)
            .Where(slot => (slot + 1) * SlotBytes <= length)
            .Max(slot => Decode(bytes.AsSpan(slot * SlotBytes, SlotBytes), persistenceId)) ?? 0;
    }

    /// <summary>
    /// Durably creates the <c>confirmed</c> file with the last sequence number that is known to be acknowledged.
    /// </summary>
    public static ConfirmedMark Create(IFileSystem fileSystem, string directory, string persistenceId, long last) =>
        new(fileSystem, Path.Combine(directory, FileName), persistenceId, last);

    /// <summary>Records that the events up to a sequence number are acknowledged. Does not fsync.</summary>
    public void Record(long last)
    {
        if (last > _last)
        {
            _file.Write(Encode(last), _nextSlot * SlotBytes);
            _nextSlot = (_nextSlot + 1) % SlotCount;
            _last = last;
        }
    }

    /// <summary>Records that the events up to a sequence number are acknowledged, and syncs the file.</summary>
    public void RecordAndSync(long last)
    {
        Record(last);
        _file.Sync();
    }

    public void Dispose() => _file.Dispose();

    /// <summary>Returns the error message for a journal that ends before the last acknowledged event.</summary>
    public static string DataLossMessage(string location, long last, long confirmed) =>
        $"{location} ends with event {last}, but this server acknowledged event {confirmed} (according to the file "
        + $"'{FileName}'): acknowledged events are lost";

    private byte[] Encode(long last)
    {
        var bytes = new byte[SlotBytes];
        Encoding.ASCII.GetBytes(Text(last, _persistenceId)).CopyTo(bytes, 0);
        return bytes;
    }

    private static long? Decode(ReadOnlySpan<byte> slot, string persistenceId)
    {
        var text = Encoding.ASCII.GetString(slot).TrimEnd('\0');
        return text.Split(' ', 2) is [var number, _]
            && long.TryParse(number, NumberStyles.None, CultureInfo.InvariantCulture, out var last)
            && text == Text(last, persistenceId)
            ? last
            : null;
    }

    // The checksum covers the persistence id, so that another server's file is ignored.
    private static string Text(long last, string persistenceId)
    {
        var checksumInput = string.Create(CultureInfo.InvariantCulture, $"{last} {persistenceId}");
        var checksum = Crc32C.Of(Encoding.UTF8.GetBytes(checksumInput));
        return string.Create(CultureInfo.InvariantCulture, $"{last} events are confirmed, checksum {checksum:X8}\n");
    }
}
