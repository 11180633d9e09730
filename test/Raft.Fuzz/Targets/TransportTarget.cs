using System.Net.Sockets;
using Akka.Actor;
using Akka.Configuration;
using Raft.Actors.Remoting.Sockets;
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
    private const int LinesOfEach = 8;
    private const int Strays = 500;
    private const long MaxMemory = 512L * 1024 * 1024;

    private readonly ActorSystem _system =
        ActorSystem.Create("fuzz", "akka { loglevel = OFF, stdout-loglevel = OFF }");
    private readonly List<SocketTransport> _transports = [];
    private readonly List<FuzzedLine> _lines = [];
    private readonly Queue<Socket> _strays = new();

    /// <inheritdoc />
    public string Name => "transport";

    /// <inheritdoc />
    public async Task TryAsync(Random luck)
    {
        if (_lines.Count == 0)
        {
            await ListenAsync(isLittleEndian: true);
            await ListenAsync(isLittleEndian: false);
        }

        var place = luck.Next(_lines.Count);
        var line = _lines[place];
        var stream = Stream(luck, line.IsLittleEndian);
        if (luck.Next(200) == 0)
        {
            await StrayAsync(line, stream);
            return;
        }

        stream = luck.Next(10) == 0 ? Mutation.Of(stream, [], luck) : stream;
        if (!await line.SendAsync(stream, luck))
        {
            _lines[place] = await line.RenewAsync();
        }
    }

    /// <inheritdoc />
    public async Task CheckAsync()
    {
        foreach (var line in _lines)
        {
            await line.RequireArrivalAsync();
        }

        if (GC.GetTotalMemory(forceFullCollection: false) > MaxMemory && GC.GetTotalMemory(forceFullCollection: true) > MaxMemory)
        {
            throw new FuzzFindingException($"the transports hold more than {MaxMemory} bytes");
        }
    }

    /// <inheritdoc />
    public async ValueTask DisposeAsync()
    {
        _lines.ForEach(static line => line.Dispose());
        foreach (var stray in _strays)
        {
            stray.Dispose();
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
        var arrivals = new FuzzedArrivals(address.Port!.Value, isLittleEndian, MaxFrame);
        listener.SetResult(arrivals);
        for (var number = 0; number < LinesOfEach; number++)
        {
            _lines.Add(await arrivals.ConnectAsync());
        }
    }

    /// <summary>Opens a connection, sends half of a stream, and abandons the connection.</summary>
    private async Task StrayAsync(FuzzedLine line, byte[] stream)
    {
        var stray = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp);
        _strays.Enqueue(stray);
        await stray.ConnectAsync("127.0.0.1", line.Port);
        await stray.SendAsync(stream.AsMemory(0, stream.Length / 2));
        if (_strays.Count > Strays)
        {
            _strays.Dequeue().Dispose();
        }
    }

    private static byte[] Stream(Random luck, bool isLittleEndian)
    {
        var stream = new List<byte>();
        for (var left = 1 + luck.Next(4); left > 0; left--)
        {
            var payload = new byte[luck.Next(50) == 0 ? luck.Next(MaxFrame + 1) : luck.Next(300)];
            luck.NextBytes(payload);
            var length = BitConverter.GetBytes(payload.Length);
            stream.AddRange(isLittleEndian ? length : length.Reverse());
            stream.AddRange(payload);
        }

        return [.. stream];
    }
}
