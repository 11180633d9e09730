using System.Buffers.Binary;
using System.Runtime.CompilerServices;
using System.Runtime.InteropServices;
using SQLitePCL;
using static Raft.Persistence.Store.Sqlite.Checksums.NativeSqlite;
using static Raft.Persistence.Store.Sqlite.Checksums.PageTrailer;

namespace Raft.Persistence.Store.Sqlite.Checksums;

/// <summary>
/// A shim over SQLite's default VFS. It writes a <see cref="PageTrailer"/> into each page of a database and its WAL, verifies
/// it on each read, and maintains the <see cref="CheckpointMark"/>.
/// </summary>
/// <remarks>Checksums on rows would not be enough: if a damaged index hides a row, that row is never read.</remarks>
internal static unsafe class ChecksumVfs
{
    public const string Name = "raft-checksums";

    /// <summary><c>SQLITE_IOERR_DATA</c>: the result code of a read that detected corruption.</summary>
    public const int DataError = 8202;

    private const int ShortRead = 522, WriteError = 778;
    private const int FilePointer = 7, ReserveBytes = 38, CheckpointStart = 39;
    private const int SubpageRead = 0x8000;

    // Offsets and sizes from sqlite.org/fileformat2.html and sqlite.org/walformat.html.
    private const int HeaderBytes = 100, ReservedAt = 20;
    private const int WalHeaderBytes = 32, FrameHeaderBytes = 24;
    private const int WalIndexBytes = 32768, FramesAt = 16, SaltAt = 32, BackfillAttemptedAt = 128;

    private static readonly Vfs* Platform = sqlite3_vfs_find(null);
    private static readonly int ShimOffset = (Platform->FileBytes + 7) & ~7;

    // SQLite propagates only a result code, so the reason is kept here. It is per thread because SQLite calls the VFS on the
    // caller's thread.
    [ThreadStatic]
    private static string? _lastError;

    /// <summary>Registers the VFS under its name, once per process. Other users of SQLite keep the default VFS.</summary>
    public static void Register()
    {
        var vfs = (Vfs*)NativeMemory.Alloc((nuint)sizeof(Vfs));
        *vfs = *Platform;
        vfs->Version = Math.Min(vfs->Version, 3);
        vfs->FileBytes = ShimOffset + sizeof(Shim);
        vfs->Name = Marshal.StringToCoTaskMemUTF8(Name);
        vfs->Open = &Open;
        if (sqlite3_vfs_register(vfs, makeDefault: 0) is not raw.SQLITE_OK and var code)
        {
            throw new IOException($"Failed to register the VFS {Name} (SQLite error {code}).");
        }
    }

    /// <summary>Returns and clears the reason for this thread's last VFS failure, or null if there was none.</summary>
    public static string? TakeLastError() => Interlocked.Exchange(ref _lastError, null);

    /// <summary>
    /// Reserves space for page trailers in the files that a connection creates.
    /// </summary>
    public static int ReserveTrailers(sqlite3 connection)
    {
        var bytes = Bytes;
        return sqlite3_file_control(connection, null, ReserveBytes, &bytes);
    }

    /// <summary>Sets the number of the first page that the connection's open transaction may add; 0 when it has ended.</summary>
    public static void SetFirstNewPage(sqlite3 connection, long page) => ShimOf(FileOf(connection))->FirstNewPage = page;

    /// <summary>
    /// Checks a recovered WAL against the progress recorded in the <see cref="CheckpointMark"/> file. The connection must
    /// already have performed a read in WAL mode.
    /// </summary>
    /// <returns>A description of the damage, or null.</returns>
    public static string? FindWalDamage(sqlite3 connection) => FindWalDamage(FileOf(connection));

    private static VfsFile* FileOf(sqlite3 connection)
    {
        VfsFile* file = null;
        return sqlite3_file_control(connection, null, FilePointer, &file) is not raw.SQLITE_OK and var code
            ? throw new IOException($"Failed to get a connection's file (SQLite error {code}).")
            : file;
    }

    private static Shim* ShimOf(VfsFile* file) => (Shim*)((byte*)file + ShimOffset);

    private static string PathOf(VfsFile* file) => Marshal.PtrToStringUTF8((nint)ShimOf(file)->Path)!;

    private static byte* WalIndexOf(VfsFile* file)
    {
        byte* index = null;
        return file->Methods->ShmMap(file, 0, WalIndexBytes, 0, &index) == raw.SQLITE_OK && index is not null
            ? index
            : throw new IOException($"Failed to map the WAL index of {PathOf(file)}.");
    }

    private static string? FindWalDamage(VfsFile* file)
    {
        var index = WalIndexOf(file);
        return CheckpointMark.FindDamage(PathOf(file), *(ulong*)(index + SaltAt), *(uint*)(index + FramesAt));
    }

    private static int Fail(int code, string reason)
    {
        _lastError = reason;
        return code;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Open(Vfs* vfs, byte* path, VfsFile* file, int flags, int* outFlags)
    {
        var shim = ShimOf(file);
        *shim = new Shim { Path = path, IsWal = (flags & raw.SQLITE_OPEN_WAL) != 0 };
        var code = Platform->Open(Platform, path, file, flags, outFlags);
        if (code != raw.SQLITE_OK || (flags & (raw.SQLITE_OPEN_MAIN_DB | raw.SQLITE_OPEN_WAL)) == 0)
        {
            return code;
        }

        if (!shim->IsWal)
        {
            var header = stackalloc byte[HeaderBytes];
            code = file->Methods->Read(file, header, HeaderBytes, 0);
            if (code is not (raw.SQLITE_OK or ShortRead))
            {
                // SQLite closes a file whose methods are set, even if opening it fails.
                return code;
            }

            // Until its first write, all pages of a file that is being created are new.
            shim->FirstNewPage = code == ShortRead && header[0] == 0 && (flags & raw.SQLITE_OPEN_CREATE) != 0 ? 1 : 0;
        }

        shim->Inner = file->Methods;
        shim->Methods = *file->Methods with
        {
            Version = 2,
            Read = &Read,
            Write = &Write,
            Sync = &Sync,
            FileControl = &FileControl,
            DeviceCharacteristics = &DeviceCharacteristics,
        };
        file->Methods = &shim->Methods;
        return raw.SQLITE_OK;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Read(VfsFile* file, byte* buffer, int count, long offset)
    {
        var shim = ShimOf(file);
        var code = shim->Inner->Read(file, buffer, count, offset);

        // SQLite verifies the WAL's headers and whole frames itself, and reads the database's header again as a part of page 1.
        if (code is not (raw.SQLITE_OK or ShortRead) || (shim->IsWal ? count != PageBytes : offset + count <= HeaderBytes))
        {
            return code;
        }

        if (count != PageBytes)
        {
            return Fail(DataError, $"its header declares a page size of {count} instead of {PageBytes}");
        }

        // With auto_vacuum, creating or dropping a table moves a page and then reads its old position, only to overwrite it. If
        // that page is new in this transaction, the file does not reach it yet.
        if (code == ShortRead && shim->FirstNewPage > 0 && (offset / PageBytes) + 1 >= shim->FirstNewPage)
        {
            return code;
        }

        var number = code == ShortRead ? 0 : VerifyAndClear(new Span<byte>(buffer, PageBytes));
        return (shim->IsWal ? number != 0 : number == (offset / PageBytes) + 1)
            ? raw.SQLITE_OK
            : Fail(
                DataError,
                $"the page at offset {offset}{(shim->IsWal ? " of its WAL" : string.Empty)} "
                + (code == ShortRead ? "is truncated" : number == 0 ? "fails its checksum" : $"is a copy of page {number}"));
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Write(VfsFile* file, byte* buffer, int count, long offset)
    {
        var bytes = new Span<byte>(buffer, count);
        var code = ShimOf(file)->IsWal ? PrepareWalWrite(file, bytes, offset) : PrepareDatabaseWrite(file, bytes, offset);
        return code == raw.SQLITE_OK ? ShimOf(file)->Inner->Write(file, buffer, count, offset) : code;
    }

    private static int PrepareWalWrite(VfsFile* file, Span<byte> bytes, long offset)
    {
        var shim = ShimOf(file);
        switch (bytes.Length)
        {
            case WalHeaderBytes:
                return raw.SQLITE_OK;
            case FrameHeaderBytes:
                shim->NextPageOffset = offset + FrameHeaderBytes;
                shim->NextPage = BinaryPrimitives.ReadUInt32BigEndian(bytes);
                return raw.SQLITE_OK;
            case PageBytes when offset == shim->NextPageOffset:
                PageTrailer.Write(bytes, shim->NextPage);
                return raw.SQLITE_OK;
            case PageBytes:
                // A large transaction overwrites a page that it spilled earlier without rewriting the frame header, so read
                // the page number from that header.
                var number = stackalloc byte[sizeof(uint)];
                var code = shim->Inner->Read(file, number, sizeof(uint), offset - FrameHeaderBytes);
                PageTrailer.Write(bytes, BinaryPrimitives.ReadUInt32BigEndian(new ReadOnlySpan<byte>(number, sizeof(uint))));
                return code;
            default:
                return Fail(WriteError, $"a write of {bytes.Length} bytes to its WAL cannot be checksummed");
        }
    }

    private static int PrepareDatabaseWrite(VfsFile* file, Span<byte> page, long offset)
    {
        if (page.Length != PageBytes || (offset == 0 && page[ReservedAt] != Bytes))
        {
            return Fail(WriteError, $"its pages must have {PageBytes} bytes, of which {Bytes} are reserved for a checksum");
        }

        ShimOf(file)->FirstNewPage = 0;
        UnusedSpace.Clear(page);
        PageTrailer.Write(page, (uint)(offset / PageBytes) + 1);
        return ShimOf(file)->Checkpoint == CheckpointPhase.Starting ? WriteMark(file, isComplete: false) : raw.SQLITE_OK;
    }

    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int FileControl(VfsFile* file, int operation, void* argument)
    {
        // SQLite ignores the result of this notification, so the checkpoint progress file is written during the checkpoint's
        // first page write, which can report a failure.
        if (operation == CheckpointStart)
        {
            ShimOf(file)->Checkpoint = CheckpointPhase.Starting;
        }

        return ShimOf(file)->Inner->FileControl(file, operation, argument);
    }

    /// <summary>
    /// Fsyncs the file and, during a checkpoint, records the checkpoint as complete. SQLite fsyncs the database only after
    /// copying the whole WAL.
    /// </summary>
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int Sync(VfsFile* file, int flags)
    {
        var code = ShimOf(file)->Inner->Sync(file, flags);
        var isCheckpoint = ShimOf(file)->Checkpoint != CheckpointPhase.None;
        return code == raw.SQLITE_OK && isCheckpoint ? WriteMark(file, isComplete: true) : code;
    }

    /// <summary>
    /// Hides the subpage-read capability, with which SQLite would read overflow pages without their trailers.
    /// </summary>
    [UnmanagedCallersOnly(CallConvs = [typeof(CallConvCdecl)])]
    private static int DeviceCharacteristics(VfsFile* file) => ShimOf(file)->Inner->DeviceCharacteristics(file) & ~SubpageRead;

    private static int WriteMark(VfsFile* file, bool isComplete)
    {
        try
        {
            // Closing a damaged database also runs a checkpoint, which must not overwrite the checkpoint progress file that
            // proves the damage.
            if (FindWalDamage(file) is { } damage)
            {
                return Fail(DataError, damage);
            }

            var index = WalIndexOf(file);
            new CheckpointMark(*(ulong*)(index + SaltAt), *(uint*)(index + BackfillAttemptedAt), isComplete).Write(PathOf(file));
            ShimOf(file)->Checkpoint = isComplete ? CheckpointPhase.None : CheckpointPhase.Copying;
            return raw.SQLITE_OK;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            // An exception must not unwind through SQLite.
            return Fail(WriteError, error.Message);
        }
    }

    private enum CheckpointPhase
    {
        None,
        Starting,
        Copying,
    }

    /// <summary>
    /// The shim's state for an open file. It is stored after the default VFS's state, in the memory that SQLite allocates.
    /// </summary>
    private struct Shim
    {
        public IoMethods Methods;
        public IoMethods* Inner;
        public byte* Path;
        public bool IsWal;
        public CheckpointPhase Checkpoint;
        public long NextPageOffset;
        public uint NextPage;
        public long FirstNewPage;
    }
}
