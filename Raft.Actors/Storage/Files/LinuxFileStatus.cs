using System.Runtime.InteropServices;
using System.Text;

namespace Raft.Actors.Storage.Files;

/// <summary>Linux's <c>struct statx</c>, whose layout is the same on all architectures.</summary>
[StructLayout(LayoutKind.Explicit, Size = 256)]
internal readonly struct LinuxFileStatus
{
    private const int CurrentDirectory = -100; // AT_FDCWD
    private const int NoFollowLinks = 0x100; // AT_SYMLINK_NOFOLLOW
    private const uint BirthTimeField = 0x800; // STATX_BTIME
    private const uint OtherFields = 0x11A; // STATX_MODE | STATX_UID | STATX_GID | STATX_INO

    [FieldOffset(0)]
    private readonly uint _mask;

    [FieldOffset(20)]
    public readonly uint User;

    [FieldOffset(24)]
    public readonly uint Group;

    [FieldOffset(28)]
    public readonly ushort Mode;

    [FieldOffset(32)]
    public readonly ulong Inode;

    [FieldOffset(80)]
    public readonly long BirthSeconds;

    [FieldOffset(88)]
    public readonly uint BirthNanoseconds;

    /// <summary>Whether the file system records when a file was created.</summary>
    public bool HasBirthTime => (_mask & BirthTimeField) != 0;

    /// <summary>Reads the status of a path. If that fails, <see cref="Marshal.GetLastPInvokeError"/> has the reason.</summary>
    /// <exception cref="EntryPointNotFoundException">The C library predates statx.</exception>
    public static bool TryRead(string path, bool followsLinks, out LinuxFileStatus status)
    {
        var name = Encoding.UTF8.GetBytes(path + '\0');
        return statx(CurrentDirectory, name, followsLinks ? 0 : NoFollowLinks, BirthTimeField | OtherFields, out status) == 0;
    }

    [DllImport("libc", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int statx(int directory, byte[] path, int flags, uint mask, out LinuxFileStatus status);
}
