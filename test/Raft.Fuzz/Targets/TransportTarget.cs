using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Raft.Actors.Transport.Sockets;
using Raft.Fuzz.Inputs;
using Raft.Fuzz.Running;

namespace Raft.Fuzz.Targets;

/// <summary>
/// Fuzzes the transport below Akka.Remote, in both byte orders. Every complete frame must be delivered unchanged, however the
/// stream is split. An invalid length must close only its own connection. Frames that attackers leave incomplete must stay
/// within the configured memory limit.
/// </summary>
internal sealed class TransportTarget : IFuzzTarget, IAsyncDisposable
{
    private const int MaxFrame = 128_000;
    private const int ConnectionsPerTransport = 8;
    private const int MaxAbandonedConnections = 500;
    private const long MaxMemory = 512L * 1024 * 1024;

    private readonly ActorSystem _system =
        ActorSystem.Create("fuzz", "akka { loglevel = OFF, stdout-loglevel = OFF }");
    private readonly List<SocketTransport> _transports = [];
    private readonly List<FuzzedConnection> _connections = [];
    private readonly Queue<Socket> _abandoned = new();

    /// <inheritdoc />
    public string Name => "transport";

    /// <inheritdoc />
    public async Task TryAsync(Random random)
    {
        if (_connections.Count == 0)
        {
            await ListenAsync(isLittleEndian: true);
            await ListenAsync(isLittleEndian: false);
        }

        var index = random.Next(_connections.Count);
        var connection = _connections[index];
        var stream = Stream(random, connection.IsLittleEndian);
        if (random.Next(200) == 0)
        {
            await SendPartialAsync(connection, stream);
            return;
        }

        stream = random.Next(10) == 0 ? ByteMutator.Mutate(stream, [], random) : stream;
        if (!await connection.SendAsync(stream, random))
        {
            _connections[index] = await connection.ReconnectAsync();
        }
    }

    /// <inheritdoc />
    public async Task CheckAsync()
    {
        foreach (var connection in _connections)
        {
            await connection.RequireDeliveryAsync();
        }

        if (GC.GetTotalMemory(forceFullCollection: false) > MaxMemory && GC.GetTotalMemory(forceFullCollection: true) > MaxMemory)
        {
            throw new FuzzFindingException($"the transports hold more than {MaxMemory} bytes");
        }
    }

    /// <inheritdoc />
    public async ValueTask DisposeAsync()
    {
        _connections.ForEach(static connection => connection.Dispose());
        foreach (var abandoned in _abandoned)
        {
            abandoned.Dispose();
        }

        await Task.WhenAll(_transports.Select(static transport => transport.Shutdown()));
        await _system.Terminate();
    }

    private async Task ListenAsync(bool isLittleEndian)
    {
        var order = isLittleEndian ? "little-endian" : "big-endian";
        var transport = new SocketTransport(_system, ConfigurationFactory.ParseString(
            $"hostname = \"127.0.0.1\", port = 0, byte-order = {order}, maximum-frame-size = {MaxFrame}"));
        _transports.Add(transport);
        var (address, listener) = await transport.Listen();
        var connectionListener = new FuzzedConnectionListener(address.Port!.Value, isLittleEndian, MaxFrame);
        listener.SetResult(connectionListener);
        for (var number = 0; number < ConnectionsPerTransport; number++)
        {
            _connections.Add(await connectionListener.ConnectAsync());
        }
    }

    /// <summary>Opens a connection, sends half of a stream, and abandons the connection.</summary>
    private async Task SendPartialAsync(FuzzedConnection connection, byte[] stream)
    {
        var abandoned = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        _abandoned.Enqueue(abandoned);
        await abandoned.ConnectAsync("127.0.0.1", connection.Port);
        await abandoned.SendAsync(stream.AsMemory(0, stream.Length / 2));
        if (_abandoned.Count > MaxAbandonedConnections)
        {
            _abandoned.Dequeue().Dispose();
        }
    }

    private static byte[] Stream(Random random, bool isLittleEndian)
    {
        var stream = new List<byte>();
        for (var left = 1 + random.Next(4); left > 0; left--)
        {
            var payload = new byte[random.Next(50) == 0 ? random.Next(MaxFrame + 1) : random.Next(300)];
            random.NextBytes(payload);
            var length = BitConverter.GetBytes(payload.Length);
            stream.AddRange(isLittleEndian ? length : length.Reverse());
            stream.AddRange(payload);
        }

        return [.. stream];
    }
}
