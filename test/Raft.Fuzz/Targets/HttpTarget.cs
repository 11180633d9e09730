using System.Globalization;
using System.Net.Sockets;
using System.Text;
using Raft.Fuzz.Inputs;
using Raft.Fuzz.Running;

namespace Raft.Fuzz.Targets;

/// <summary>
/// Fuzzes the host's HTTP API. No request may cause a server error (500) or hang, and a request with a foreign Host header,
/// such as one from a web page, must change nothing.
/// </summary>
internal sealed class HttpTarget(FuzzedServers servers) : IFuzzTarget
{
    private static readonly TimeSpan ResponseTimeout = TimeSpan.FromSeconds(30);

    private static readonly string[] Methods =
        ["GET", "PUT", "POST", "DELETE", "HEAD", "OPTIONS", "PATCH", "CONNECT", "get", "X"];

    private static readonly string[] Paths =
    [
        "/kv/a", "/kv/%00%ff", "/kv/..%2f..", "/kv", "/watch", "/sessions", "/sessions/1", "/members", "/members/n1",
        "/members/n1/demote",
        "/members/n9/promote", "/leader", "/snapshots", "/status", "/health/live", "/health/ready",
        "/entries/1/skip", "/import", "/dictionaries", "/", "*",
        "http://evil.example/kv/a", "//kv/a", "/kv/" + new string('k', 3000),
    ];

    private static readonly string[] Queries =
    [
        string.Empty, "?", "?expect=hello", "?expect-version=1", "?consistency=linearizable", "?consistency=stale&max-age=1s",
        "?limit=-1", "?values=true", "?values=true&cursor=YQ.1", "?dictionary=%ff", "?dictionary=a&after=+", "?add=1",
        "?limit=99999999999999999999", "?prefix=%", "?after=%zz", "?session=1&sequence=2", "?ttl=1e400", "?timeout=-1s",
        "?a&a&a&a&a&a&a&a&a&a&a&a&a&a&a&a&a",
        "?wait=1ms", "?index=9223372036854775807", "?term=-1", "?address=akka.tcp://a@b:1", "?force=true",
    ];

    private static readonly string[] Headers =
    [
        "Origin: http://evil.example", "Sec-Fetch-Site: cross-site", "Content-Length: -1", "Content-Length: 99999999999",
        "Transfer-Encoding: chunked",
        "Expect: 100-continue", "If-Match: \"x\"", "Accept: text/event-stream", "Last-Event-ID: 18446744073709551616",
        "Raft-Session: 1/2",
        "Upgrade: websocket", "Connection: upgrade", "Content-Encoding: gzip", "Cookie: " + "c=" + "d", "X: \u0001",
    ];

    /// <summary>
    /// The client paths that may be requested with the correct Host header, because reading them leaves the group unchanged.
    /// </summary>
    private static readonly string[] ClientPaths = ["/kv", "/sessions", "/watch", "/status", "/health"];

    private string? _state;

    /// <inheritdoc />
    public string Name => "http";

    /// <inheritdoc />
    public async Task TryAsync(Random random)
    {
        _state ??= await servers.StateAsync();
        var port = servers.HttpPorts[random.Next(servers.HttpPorts.Length)];
        var request = Request(random);
        var line = await FirstLineAsync(port, request);
        var isResponse = line.StartsWith("HTTP/1.1 ", StringComparison.Ordinal) && line.Length >= 12;
        if ((line.Length > 0 && !isResponse) || (isResponse && line[9..12] is "500" or "502"))
        {
            throw new FuzzFindingException(
                $"{Convert.ToHexString(request)} ({Encoding.Latin1.GetString(request)}) got the response '{line}'");
        }
    }

    /// <inheritdoc />
    public Task CheckAsync() => servers.RequireUnchangedAsync(_state);

    private byte[] Request(Random random)
    {
        var method = Methods[random.Next(Methods.Length)];
        var path = Paths[random.Next(Paths.Length)];
        var isRead = method is "GET" or "HEAD"
            && Array.Exists(ClientPaths, clientPath => path.StartsWith(clientPath, StringComparison.Ordinal));
        var host = isRead ? $"127.0.0.1:{servers.HttpPorts[0]}" : "evil.example";
        var text = new StringBuilder(
            $"{method} {path}{Queries[random.Next(Queries.Length)]} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n");
        for (var left = random.Next(3); left > 0; left--)
        {
            text.Append(Headers[random.Next(Headers.Length)]).Append("\r\n");
        }

        var body = new byte[random.Next(3) == 0 ? random.Next(3000) : 0];
        random.NextBytes(body);
        if (body.Length > 0)
        {
            text.Append(CultureInfo.InvariantCulture, $"Content-Length: {body.Length}\r\n");
        }

        var head = Encoding.Latin1.GetBytes(text.Append("\r\n").ToString());
        byte[] whole = [.. head, .. body];

        // A request that could write is corrupted only after its first lines, so that it keeps its foreign Host header.
        var intactLength = isRead ? 0 : Encoding.Latin1.GetString(head).IndexOf("Connection", StringComparison.Ordinal);
        return random.Next(2) == 0 ? whole : [.. whole[..intactLength], .. ByteMutator.Mutate(whole[intactLength..], [], random)];
    }

    /// <summary>
    /// Sends a request and returns the response's status line, or an empty string if the connection was closed without a
    /// response.
    /// </summary>
    private static async Task<string> FirstLineAsync(int port, byte[] request)
    {
        using var limit = new CancellationTokenSource(ResponseTimeout);
        using var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync("127.0.0.1", port, limit.Token);
        await using var stream = new NetworkStream(socket, ownsSocket: false);
        try
        {
            await stream.WriteAsync(request, limit.Token);

            // Close the sending side, because the server would otherwise wait for the rest of an incomplete request.
            socket.Shutdown(SocketShutdown.Send);
            var response = new byte[64];
            var length = await stream.ReadAtLeastAsync(response, 13, throwOnEndOfStream: false, limit.Token);
            return Encoding.Latin1.GetString(response, 0, length).Split('\r')[0];
        }
        catch (Exception exception) when (exception is IOException or SocketException)
        {
            return string.Empty;
        }
        catch (OperationCanceledException exception)
        {
            throw new FuzzFindingException(
                $"{Encoding.Latin1.GetString(request)} got no response within {ResponseTimeout.TotalSeconds} s", exception);
        }
    }
}
