using System.Buffers.Binary;
using System.Net.Sockets;
using System.Text;
using Raft.Actors.Protocol;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Wire;
using Raft.Fuzz.Inputs;
using Raft.Fuzz.Running;
using Raft.Messages;

namespace Raft.Fuzz.Targets;

/// <summary>
/// Fuzzes the Akka.Remote port. The attacker knows the group's name, the server IDs and the Akka.NET protocol, but not the
/// group's identity or the requests in flight between its servers. No input may change the leader, the term, the membership
/// or a stored value.
/// </summary>
/// <remarks>
/// Administrative requests are excluded, because without TLS any client that reaches the port may write and change the
/// membership. Commands are included, because those in the golden message file are meaningless to the host's state machine.
/// </remarks>
internal sealed class WireTarget(FuzzedServers servers) : IFuzzTarget
{
    private const string Key = "canary";
    private static readonly TimeSpan CloseTimeout = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The manifests of the administrative requests, which any client may send and which change more than a value.
    /// </summary>
    private static readonly HashSet<string> AdminManifests = new(StringComparer.Ordinal)
    {
        "q.t", "q.bs", "q.av", "q.an", "q.dv", "q.rm", "q.x", "q.rs", "q.rb", "q.rp", "q.rc", "q.se", "q.ts", "q.pb", "q.vr",
        "q.fu",
    };

    private static readonly string[] Actors =
    [
        "raft-kv", "raft-kv/node", "raft-kv/node/replicator-n1", "raft-kv/node/replicator-n2", "raft-kv/node/heartbeat-n3",
        "raft-kv/changes",
        "raft-kv/node/state-machine", "raft-kv-discovery", "nobody",
    ];

    private readonly RaftMessageSerializer _serializer = new(null!, new PayloadCodec([]));
    private readonly Dictionary<int, NetworkStream> _connections = [];
    private string? _state;

    /// <inheritdoc />
    public string Name => "wire";

    /// <inheritdoc />
    public async Task TryAsync(Random random)
    {
        _state ??= await CaptureInitialStateAsync();
        var server = random.Next(servers.RemotePorts.Length);
        var actor = $"akka.tcp://raft@127.0.0.1:{servers.RemotePorts[server]}/user/{Actors[random.Next(Actors.Length)]}";
        var kind = random.Next(1000);
        var bytes = kind switch
        {
            0 => Garbage(random),
            < 300 => AkkaFrame.WithLength(MaybeCorrupt(HostileFrames.Frame(random, actor), random)),
            _ => AkkaFrame.WithLength(Forged(random, actor, server)),
        };
        await SendAsync(server, bytes, isLast: kind == 0);
    }

    /// <inheritdoc />
    public Task CheckAsync() => servers.RequireUnchangedAsync(_state);

    private async Task<string> CaptureInitialStateAsync()
    {
        await servers.PutAsync(Key, "as it was");
        return await servers.StateAsync();
    }

    private static byte[] Garbage(Random random)
    {
        var bytes = new byte[random.Next(64)];
        random.NextBytes(bytes);
        return bytes;
    }

    /// <summary>
    /// Corrupts a frame half of the time. Returns an empty frame instead if it contains an administrative request.
    /// </summary>
    private static byte[] MaybeCorrupt(byte[] frame, Random random) =>
        ContainsAdminRequest(frame) ? [] : random.Next(2) == 0 ? frame : ByteMutator.Mutate(frame, [], random);

    private static bool ContainsAdminRequest(ReadOnlySpan<byte> frame)
    {
        foreach (var manifest in AdminManifests)
        {
            if (frame.IndexOf(Encoding.UTF8.GetBytes(manifest)) >= 0)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>
    /// Forges a peer message from an arbitrary sender with the correct group and recipient, or a client request or response.
    /// </summary>
    private byte[] Forged(Random random, string actor, int server)
    {
        var golden = GoldenMessages.Any(random);
        while (AdminManifests.Contains(golden.Manifest))
        {
            golden = GoldenMessages.Any(random);
        }

        var bytes = golden.Bytes;
        if (golden.Manifest.StartsWith(MessageTable.PeerPrefix, StringComparison.Ordinal)
            && _serializer.FromBinary(bytes, golden.Manifest) is IPeerMessage message and not UnknownVersionMessage)
        {
            var forged = WithHeader(message, Header(random, server));
            bytes = forged is ForwardedRequest ? bytes : _serializer.ToBinary(forged);
        }

        bytes = random.Next(4) == 0 ? ByteMutator.Mutate(bytes, [], random) : bytes;
        return AkkaFrame.Message(actor, actor, AkkaFrame.Payload(RaftMessageSerializer.FixedIdentifier, golden.Manifest, bytes));
    }

    private static PeerHeader Header(Random random, int server)
    {
        var term = random.Next(4) switch
        {
            0 => random.Next(4),
            1 => long.MaxValue - random.Next(2),
            2 => 1L << random.Next(63),
            _ => random.Next(1000),
        };
        var (from, to) = (new ServerId($"n{1 + random.Next(4)}"), new ServerId($"n{1 + server}"));
        return new PeerHeader(ProtocolVersion.Current, "kv", from, to, term)
        {
            Identity = random.Next(3) switch
            {
                0 => PeerIdentity.None,
                1 => new PeerIdentity(default, new JournalIdentity((ulong)random.NextInt64()), default),
                _ => new PeerIdentity(
                    new GroupIdentity(new UInt128((ulong)random.NextInt64(), (ulong)random.NextInt64())),
                    new JournalIdentity((ulong)random.NextInt64()), default),
            },
        };
    }

    /// <summary>Sends bytes to a server, and reconnects first if the server has closed the previous connection.</summary>
    private async Task SendAsync(int server, byte[] bytes, bool isLast)
    {
        try
        {
            if (!_connections.TryGetValue(server, out var connection) || IsClosed(connection.Socket))
            {
                await CloseAsync(server);
                _connections[server] = connection = await ConnectAsync(servers.RemotePorts[server]);
            }

            await connection.WriteAsync(bytes);
            if (isLast)
            {
                await CloseAsync(server);
            }
        }
        catch (Exception exception) when (exception is IOException or SocketException)
        {
            // The server may close the connection. The next input opens a new one.
            await CloseAsync(server);
            servers.RequireWithinLimits();
        }
    }

    /// <summary>
    /// Closes a connection after the server has read everything. Closing it immediately would discard the unread data.
    /// </summary>
    private async Task CloseAsync(int server)
    {
        if (!_connections.Remove(server, out var connection))
        {
            return;
        }

        await using (connection)
        {
            using var limit = new CancellationTokenSource(CloseTimeout);
            try
            {
                connection.Socket.Shutdown(SocketShutdown.Send);
                var buffer = new byte[4096];
                while (await connection.ReadAsync(buffer, limit.Token) > 0)
                {
                }
            }
            catch (Exception exception) when (exception is IOException or SocketException or OperationCanceledException)
            {
                // The server closed the connection first, or is keeping it open. Either way, there is nothing more to wait
                // for.
            }
        }
    }

    /// <summary>
    /// Returns whether the server has closed the connection. A server sends only its handshake, so a readable socket without
    /// data means end of stream.
    /// </summary>
    private static bool IsClosed(Socket socket) => socket.Poll(0, SelectMode.SelectRead) && socket.Available == 0;

    private static async Task<NetworkStream> ConnectAsync(int port)
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp) { NoDelay = true };
        await socket.ConnectAsync("127.0.0.1", port);
        var stream = new NetworkStream(socket, ownsSocket: true);
        await stream.WriteAsync(AkkaFrame.WithLength(AkkaFrame.Associate("stranger", "127.0.0.1", 1, 7)));

        // Read the server's handshake. Nothing follows it, because responses go to the address that the attacker claimed.
        var length = new byte[sizeof(int)];
        await stream.ReadExactlyAsync(length);
        await stream.ReadExactlyAsync(new byte[BinaryPrimitives.ReadInt32LittleEndian(length)]);
        return stream;
    }

    private static IPeerMessage WithHeader(IPeerMessage message, PeerHeader header)
    {
        var type = message.GetType();
        var copy = (IPeerMessage)type.GetMethod("<Clone>$")!.Invoke(message, null)!;
        type.GetProperty(nameof(IPeerMessage.Header))!.SetValue(copy, header);
        return copy;
    }
}
