using System.Runtime.InteropServices;

namespace Raft.Persistence.Store.Sqlite.Checksums;

/// <summary>The parts of SQLite's VFS interface (sqlite.org/c3ref/vfs.html) that SQLitePCLRaw does not expose.</summary>
internal static unsafe class NativeSqlite
{
    private const string Library = "e_sqlite3";
    private const DllImportSearchPath SearchPath = DllImportSearchPath.AssemblyDirectory | DllImportSearchPath.SafeDirectories;

    [DllImport(Library, CallingConvention = CallingConvention.Cdecl)]
    [DefaultDllImportSearchPaths(SearchPath)]
    public static extern Vfs* sqlite3_vfs_find(byte* name);

    [DllImport(Library, CallingConvention = CallingConvention.Cdecl)]
    [DefaultDllImportSearchPaths(SearchPath)]
    public static extern int sqlite3_vfs_register(Vfs* vfs, int makeDefault);

    [DllImport(Library, CallingConvention = CallingConvention.Cdecl)]
    [DefaultDllImportSearchPaths(SearchPath)]
    public static extern int sqlite3_file_control(SafeHandle connection, byte* schema, int operation, void* argument);

    /// <summary><c>sqlite3_vfs</c>, version 3.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal struct Vfs
    {
        public int Version;
        public int FileBytes;
        public int MaxPathBytes;
        public Vfs* Next;
        public nint Name;
        public nint AppData;
        public delegate* unmanaged[Cdecl]<Vfs*, byte*, VfsFile*, int, int*, int> Open;
        public nint Delete, Access, FullPathname, DlOpen, DlError, DlSym, DlClose, Randomness, Sleep, CurrentTime, GetLastError;
        public nint CurrentTimeInt64, SetSystemCall, GetSystemCall, NextSystemCall;
    }

    /// <summary><c>sqlite3_file</c>: the start of an open file's memory.</summary>
    [StructLayout(LayoutKind.Sequential)]
    internal struct VfsFile
    {
        public IoMethods* Methods;
    }

    /// <summary>
    /// <c>sqlite3_io_methods</c>, version 2. This version has no memory mapping, which would bypass the checksums.
    /// </summary>
    [StructLayout(LayoutKind.Sequential)]
    internal struct IoMethods
    {
        public int Version;
        public nint Close;
        public delegate* unmanaged[Cdecl]<VfsFile*, byte*, int, long, int> Read;
        public delegate* unmanaged[Cdecl]<VfsFile*, byte*, int, long, int> Write;
        public nint Truncate;
        public delegate* unmanaged[Cdecl]<VfsFile*, int, int> Sync;
        public nint FileSize, Lock, Unlock, CheckReservedLock;
        public delegate* unmanaged[Cdecl]<VfsFile*, int, void*, int> FileControl;
        public nint SectorSize;
        public delegate* unmanaged[Cdecl]<VfsFile*, int> DeviceCharacteristics;
        public delegate* unmanaged[Cdecl]<VfsFile*, int, int, int, byte**, int> ShmMap;
        public nint ShmLock, ShmBarrier, ShmUnmap;
    }
}
