using System.Buffers;
using System.Buffers.Binary;
using Raft.Actors.Serialization;
using Raft.Actors.Storage.Files;

namespace Raft.Backups;

/// <summary>Writes the records of an archive to a stream. See <see cref="ArchiveFormat"/>.</summary>
internal sealed class ArchiveWriter
{
    private const int BufferBytes = 256 * 1024;

    // One fsync of a whole archive would stall the journals on the same disk for seconds.
    private const long BytesPerSync = 8 * 1024 * 1024;

    private readonly ArrayBufferWriter<byte> _buffer = new(2 * BufferBytes);
    private readonly Stream _output;
    private uint _checksum;
    private long _synced;
    private Task _syncing = Task.CompletedTask;

    public ArchiveWriter(Stream output)
    {
        _output = output;
        _buffer.Write(ArchiveFormat.Magic);
    }

    /// <summary>The number of bytes that have been passed to the stream.</summary>
    public long Bytes { get; private set; }

    private Action? Sync { get; init; }

    /// <summary>Writes an archive to a new file, which gets its name only when it is complete and durable.</summary>
    /// <exception cref="IOException">The file exists, or cannot be written.</exception>
    public static async Task<T> WriteFileAsync<T>(string path, Func<ArchiveWriter, Task<T>> write)
    {
        if (File.Exists(path))
        {
            throw new IOException("the file already exists, and a backup never overwrites one; choose another name");
        }

        var partial = PartialPathOf(path, Path.GetRandomFileName());
        var options = new FileStreamOptions { Mode = FileMode.CreateNew, Access = FileAccess.Write, BufferSize = 0 };
        if (!OperatingSystem.IsWindows())
        {
            // An archive holds all data, including the keys of ASP.NET Core Data Protection.
            options.UnixCreateMode = UnixFileMode.UserRead | UnixFileMode.UserWrite | UnixFileMode.GroupRead;
        }

        var file = new FileStream(partial, options);
        try
        {
            T result;
            await using (file.ConfigureAwait(false))
            {
                var writer = new ArchiveWriter(file) { Sync = () => DurableFile.Sync(file.SafeFileHandle, partial) };
                result = await write(writer).ConfigureAwait(false);
                await writer._syncing.ConfigureAwait(false);
                writer.Sync();
            }

            File.Move(partial, path, overwrite: false);
            DurableDirectory.Sync(Path.GetDirectoryName(Path.GetFullPath(path))!);
            return result;
        }
        finally
        {
            File.Delete(partial);
        }
    }

    /// <summary>Returns the name that a file has while it is being written.</summary>
    public static string PartialPathOf(string path, string uniqueName) => $"{path}.{uniqueName}.partial";

    /// <summary>Appends a record. Only blocks and the beginnings of parts may remain in the buffer afterwards.</summary>
    public async ValueTask WriteAsync(RecordKind kind, ReadOnlyMemory<byte> payload, CancellationToken cancellationToken)
    {
        Append(kind, payload.Span);
        if (kind is RecordKind.Block or RecordKind.Part && _buffer.WrittenCount < BufferBytes)
        {
            return;
        }

        await _output.WriteAsync(_buffer.WrittenMemory, cancellationToken).ConfigureAwait(false);
        await _output.FlushAsync(cancellationToken).ConfigureAwait(false);
        Bytes += _buffer.WrittenCount;
        _buffer.ResetWrittenCount();
        if (Sync is not null && Bytes - _synced >= BytesPerSync)
        {
            await _syncing.ConfigureAwait(false);
            (_synced, _syncing) = (Bytes, Task.Run(Sync, CancellationToken.None));
        }
    }

    private void Append(RecordKind kind, ReadOnlySpan<byte> payload)
    {
        var length = ArchiveFormat.PrefixBytes + payload.Length;
        var record = _buffer.GetSpan(length + sizeof(uint));
        record[0] = (byte)kind;
        BinaryPrimitives.WriteInt32LittleEndian(record[1..], payload.Length);
        payload.CopyTo(record[ArchiveFormat.PrefixBytes..]);
        _checksum = Crc32C.Continue(_checksum, record[..length]);
        BinaryPrimitives.WriteUInt32LittleEndian(record[length..], _checksum);
        _buffer.Advance(length + sizeof(uint));
    }
}
