using System.ComponentModel;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>
/// An ext4 file system of a test's own, in a file, whose power can fail: from then on every call to it fails, and after
/// <see cref="Restart"/> it holds what had reached the disk. What was written and not synced may be there, in part or not at
/// all.
/// </summary>
internal sealed class LoopDisk : IDisposable
{
    private const long Bytes = 1024L * 1024 * 1024;
    private const nuint ShutdownRequest = 0x8004587D; // EXT4_IOC_SHUTDOWN
    private const uint WithoutTheLog = 2; // EXT4_GOING_FLAGS_NOLOGFLUSH

    private readonly TemporaryDirectory _directory = new();
    private bool _isMounted;

    public LoopDisk()
    {
        try
        {
            using (var image = File.Create(Image))
            {
                image.SetLength(Bytes);
            }

            Spawner.Run("mkfs.ext4", "-q", "-F", Image);
            Directory.CreateDirectory(Root);
            Mount();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    /// <summary>Where it is mounted.</summary>
    public string Root => _directory["disk"];

    private string Image => _directory["image"];

    /// <summary>The power fails now.</summary>
    public void CutPower()
    {
        // Any file of the file system will do.
        using var file = File.OpenHandle(Path.Combine(Root, "switch"), FileMode.OpenOrCreate);
        var how = WithoutTheLog;
        if (ioctl(file, ShutdownRequest, ref how) != 0)
        {
            throw new Win32Exception(Marshal.GetLastPInvokeError());
        }
    }

    /// <summary>
    /// The machine starts again. Nothing may have a file open any more: then it fails, and says that the target is busy.
    /// </summary>
    public void Restart()
    {
        Unmount();
        Mount();
    }

    public void Dispose()
    {
        if (_isMounted)
        {
            Unmount();
        }

        _directory.Dispose();
    }

    private void Mount()
    {
        Spawner.Run("mount", "-o", "loop", Image, Root);
        _isMounted = true;
    }

    private void Unmount()
    {
        Spawner.Run("umount", Root);
        _isMounted = false;
    }

    [DllImport("libc", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int ioctl(SafeFileHandle file, nuint request, ref uint argument);
}

/// <summary>A test that needs a <see cref="LoopDisk"/>: see <see cref="LoopDiskNeeds"/>.</summary>
public sealed class LoopDiskFactAttribute : FactAttribute
{
    public LoopDiskFactAttribute() => Skip = LoopDiskNeeds.Missing;
}

/// <summary>A theory that needs a <see cref="LoopDisk"/>: see <see cref="LoopDiskNeeds"/>.</summary>
public sealed class LoopDiskTheoryAttribute : TheoryAttribute
{
    public LoopDiskTheoryAttribute() => Skip = LoopDiskNeeds.Missing;
}

/// <summary>
/// A <see cref="LoopDisk"/> needs root on Linux. Elsewhere its tests are skipped with the reason; where CI=true they fail
/// instead.
/// </summary>
internal static class LoopDiskNeeds
{
    /// <summary>What is missing; null if nothing is.</summary>
    public static string? Missing { get; } = Examine();

    private static string? Examine()
    {
        if (BuildServer.IsHere)
        {
            return null;
        }

        if (!OperatingSystem.IsLinux() || !Environment.IsPrivilegedProcess)
        {
            return "it needs root on Linux";
        }

        try
        {
            using var disk = new LoopDisk();
            return null;
        }
        catch (Exception failure) when (failure is Win32Exception or InvalidOperationException)
        {
            return "it needs mkfs.ext4 (apt-get install e2fsprogs), mount and loop devices: " + failure.Message;
        }
    }
}
