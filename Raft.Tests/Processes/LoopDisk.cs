using System.ComponentModel;
using System.Runtime.InteropServices;
using Microsoft.Win32.SafeHandles;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>
/// A private ext4 file system on a loop device that can simulate a power failure. After the failure every call to it fails,
/// and after <see cref="Restart"/> it holds what had reached the disk. Data that was written but not fsynced may survive
/// fully, partly or not at all.
/// </summary>
internal sealed class LoopDisk : IDisposable
{
    private const long Bytes = 1024L * 1024 * 1024;
    private const nuint ShutdownRequest = 0x8004587D; // EXT4_IOC_SHUTDOWN
    private const uint NoLogFlush = 2; // EXT4_GOING_FLAGS_NOLOGFLUSH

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

    /// <summary>The mount point.</summary>
    public string Root => _directory["disk"];

    private string Image => _directory["image"];

    /// <summary>Simulates an immediate power failure.</summary>
    /// <param name="lastMoment">Runs just before the failure.</param>
    public void CutPower(Action? lastMoment = null)
    {
        // The shutdown ioctl can be issued on any file of the file system.
        using var file = File.OpenHandle(Path.Combine(Root, "switch"), FileMode.OpenOrCreate);
        var flags = NoLogFlush;
        lastMoment?.Invoke();
        if (ioctl(file, ShutdownRequest, ref flags) != 0)
        {
            throw new Win32Exception(Marshal.GetLastPInvokeError());
        }
    }

    /// <summary>
    /// Remounts the file system, as after a reboot. All files must be closed, or the unmount fails with "target is busy".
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

/// <summary>Marks a test that needs a <see cref="LoopDisk"/>. See <see cref="LoopDiskPrerequisites"/>.</summary>
public sealed class LoopDiskFactAttribute : FactAttribute
{
    public LoopDiskFactAttribute() => Skip = LoopDiskPrerequisites.Missing;
}

/// <summary>
/// Checks the prerequisites of a <see cref="LoopDisk"/>, which needs root on Linux. Without them its tests are skipped with
/// the reason, or fail if CI=true.
/// </summary>
internal static class LoopDiskPrerequisites
{
    /// <summary>The missing prerequisite, or <see langword="null"/> if there is none.</summary>
    public static string? Missing { get; } = Examine();

    private static string? Examine()
    {
        if (BuildServer.IsDetected)
        {
            return null;
        }

        if (!OperatingSystem.IsLinux() || !Environment.IsPrivilegedProcess)
        {
            return "requires root on Linux";
        }

        try
        {
            using var disk = new LoopDisk();
            return null;
        }
        catch (Exception failure) when (failure is Win32Exception or InvalidOperationException)
        {
            return "requires mkfs.ext4 (apt-get install e2fsprogs), mount and loop devices: " + failure.Message;
        }
    }
}
