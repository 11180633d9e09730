using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Raft.Benchmarks.Load;

namespace Raft.Benchmarks.Floor;

/// <summary>
/// The time that a commit takes where there is no Raft: some processes append the same bytes to a file each and sync them, over
/// plain sockets, and the first one waits until it is a majority with others. They share disk and cores, so that it is more than
/// a round trip and a sync.
/// </summary>
internal static class QuorumAppend
{
    /// <summary>Appends what one connection brings, and answers a byte each time. Answers the port.</summary>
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

    /// <summary>One append after the other.</summary>
    public static WorkloadResult Lead(string path, int bytes, int seconds, IEnumerable<int> ports)
    {
        Socket[] followers = [.. ports.Select(static port =>
        {
            var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
            socket.Connect(IPAddress.Loopback, port);
            return socket;
        })];
        var answers = new long[followers.Length];
        var latencies = new List<double>();
        using var file = new AppendedFile(path, bytes);
        var (clock, answer) = (Stopwatch.StartNew(), new byte[64]);
        for (var appends = 1L; clock.Elapsed.TotalSeconds < seconds; appends++)
        {
            var startedAt = Stopwatch.GetTimestamp();
            Array.ForEach(followers, follower => follower.Send(file.Block));
            file.Append();
            while (answers.Count(answered => answered >= appends) < followers.Length / 2)
            {
                var readable = followers.ToList();
                Socket.Select(readable, null, null, TimeSpan.FromSeconds(seconds));
                readable.ForEach(follower => answers[Array.IndexOf(followers, follower)] += follower.Receive(answer));
            }

            latencies.Add(Stopwatch.GetElapsedTime(startedAt).TotalMilliseconds);
        }

        // Unread bytes would cause a reset.
        foreach (var follower in followers)
        {
            follower.Shutdown(SocketShutdown.Send);
            while (follower.Receive(answer) > 0)
            {
                // A slow one still answers.
            }

            follower.Dispose();
        }

        return WorkloadResult.Of(latencies, 0, clock.Elapsed.TotalSeconds);
    }
}
