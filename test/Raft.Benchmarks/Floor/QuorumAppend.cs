using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Raft.Benchmarks.Load;

namespace Raft.Benchmarks.Floor;

/// <summary>
/// Measures a quorum write without Raft. The first process sends the same bytes to the others over plain sockets, each
/// process appends them to its own file and fsyncs, and the first waits for a majority. The processes share the disk and the
/// cores, so this takes longer than one round trip plus one fsync.
/// </summary>
internal static class QuorumAppend
{
    /// <summary>
    /// Starts a follower that appends each block it receives on one connection and acknowledges it with one byte. Returns the
    /// listening port.
    /// </summary>
    public static string Follow(string path, int bytes)
    {
        var listener = new TcpListener(IPAddress.Loopback, 0);
        listener.Start();
        new Thread(() =>
        {
            using var leader = listener.AcceptSocket();
            listener.Stop();
            leader.NoDelay = true;
            using var file = new AppendedFile(path, bytes);
            using var stream = new NetworkStream(leader);
            while (stream.ReadAtLeast(file.Block, bytes, throwOnEndOfStream: false) == bytes)
            {
                file.Append();
                stream.WriteByte(1);
            }
        })
        { IsBackground = true }.Start();
        return ((IPEndPoint)listener.LocalEndpoint).Port.ToString(CultureInfo.InvariantCulture);
    }

    /// <summary>Runs the leader, which performs one quorum append at a time.</summary>
    public static WorkloadResult Lead(string path, int bytes, int seconds, IEnumerable<int> ports)
    {
        Socket[] followers = [.. ports.Select(static port =>
        {
            var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            socket.Connect(IPAddress.Loopback, port);
            return socket;
        })];
        var ackCounts = new long[followers.Length];
        var latencies = new List<double>();
        using var file = new AppendedFile(path, bytes);
        var (clock, ackBuffer) = (Stopwatch.StartNew(), new byte[64]);
        for (var appends = 1L; clock.Elapsed.TotalSeconds < seconds; appends++)
        {
            var startedAt = Stopwatch.GetTimestamp();
            Array.ForEach(followers, follower => follower.Send(file.Block));
            file.Append();
            while (ackCounts.Count(acked => acked >= appends) < followers.Length / 2)
            {
                var readable = followers.ToList();
                Socket.Select(readable, null, null, TimeSpan.FromSeconds(seconds));
                readable.ForEach(follower => ackCounts[Array.IndexOf(followers, follower)] += follower.Receive(ackBuffer));
            }

            latencies.Add(Stopwatch.GetElapsedTime(startedAt).TotalMilliseconds);
        }

        // Closing a socket with unread bytes would reset the connection.
        foreach (var follower in followers)
        {
            follower.Shutdown(SocketShutdown.Send);
            while (follower.Receive(ackBuffer) > 0)
            {
                // Drain the remaining acknowledgments of a slow follower.
            }

            follower.Dispose();
        }

        return WorkloadResult.Of(latencies, 0, clock.Elapsed.TotalSeconds);
    }
}
