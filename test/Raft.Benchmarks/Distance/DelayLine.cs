using System.Collections.Concurrent;
using System.Diagnostics;
using System.Runtime.InteropServices;
using System.Text;
using Microsoft.Win32.SafeHandles;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Distance;

/// <summary>
/// A network device that sends each packet back after a delay, with its addresses swapped. Whatever listens at
/// <see cref="Near"/> is thus reached at <see cref="Far"/>, and real TCP sees the delay, which a proxy would hide from it. It
/// needs Linux and the right to create a device, and ends with this process.
/// </summary>
internal sealed class DelayLine
{
    public const string Near = "10.77.0.1";
    public const string Far = "10.77.0.2";

    private const string Name = "raft-distance";
    private const nuint SetInterface = 0x400454CA;
    private const short TunWithoutHeader = 0x1001;

    // Large packets keep this process's share of the CPU time small.
    private const int PacketBytes = 65_000;

    // A router's queue. Packets that would wait for longer are dropped.
    private static readonly TimeSpan MaxQueueTime = TimeSpan.FromMilliseconds(200);

    private readonly BlockingCollection<(byte[] Packet, TimeSpan Due)> _inFlight = [];
    private readonly Stopwatch _clock = Stopwatch.StartNew();
    private readonly TimeSpan _oneWay;

    private DelayLine(TimeSpan roundTrip) => _oneWay = roundTrip / 2;

    /// <summary>The bandwidth that all connections share.</summary>
    public double BytesPerSecond { get; set; } = double.PositiveInfinity;

    /// <exception cref="UsageException">The device cannot be created.</exception>
    public static DelayLine Start(TimeSpan roundTrip)
    {
        var request = new byte[40];
        Encoding.ASCII.GetBytes(Name, request);
        BitConverter.TryWriteBytes(request.AsSpan(16), TunWithoutHeader);
        var device = OperatingSystem.IsLinux()
            ? File.OpenHandle("/dev/net/tun", FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite)
            : null;
        if (device is null || ioctl(device, SetInterface, request) < 0)
        {
            throw new UsageException("distance: failed to create a network device; run it on Linux, behind 'unshare -rn'");
        }

        ProcessGroup.RunCommand("ip", ["link", "set", "lo", "up"]);
        ProcessGroup.RunCommand("ip", ["address", "add", Near, "peer", Far, "dev", Name]);
        ProcessGroup.RunCommand("ip", ["link", "set", Name, "mtu", $"{PacketBytes}", "txqueuelen", "10000", "up"]);
        var line = new DelayLine(roundTrip);
        new Thread(() => line.Receive(device)) { IsBackground = true }.Start();
        new Thread(() => line.Deliver(device)) { IsBackground = true }.Start();
        return line;
    }

    private void Receive(SafeFileHandle device)
    {
        using var input = new FileStream(device, FileAccess.Read, bufferSize: 0);
        var buffer = new byte[PacketBytes];
        var busyUntil = TimeSpan.Zero;
        while (input.Read(buffer) is > 0 and var length)
        {
            var (now, isVersion4) = (_clock.Elapsed, buffer[0] >> 4 == 4);
            if (isVersion4 && busyUntil - now < MaxQueueTime)
            {
                // The order of the addresses does not matter to the checksums.
                var packet = buffer[..length];
                buffer.AsSpan(12, 4).CopyTo(packet.AsSpan(16));
                buffer.AsSpan(16, 4).CopyTo(packet.AsSpan(12));
                busyUntil = (busyUntil > now ? busyUntil : now) + TimeSpan.FromSeconds(length / BytesPerSecond);
                _inFlight.Add((packet, busyUntil + _oneWay));
            }
        }
    }

    private void Deliver(SafeFileHandle device)
    {
        using var output = new FileStream(device, FileAccess.Write, bufferSize: 0);
        foreach (var (packet, due) in _inFlight.GetConsumingEnumerable())
        {
            // Thread.Sleep takes only whole milliseconds.
            while (due - _clock.Elapsed is { Ticks: > 0 } wait)
            {
                _ = usleep((uint)Math.Min(wait.TotalMicroseconds, 500_000));
            }

            output.Write(packet);
        }
    }

    [DllImport("libc", SetLastError = true)]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int ioctl(SafeFileHandle file, nuint request, byte[] argument);

    [DllImport("libc")]
    [DefaultDllImportSearchPaths(DllImportSearchPath.SafeDirectories)]
    private static extern int usleep(uint microseconds);
}
