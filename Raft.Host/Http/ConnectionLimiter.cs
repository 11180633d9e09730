using System.Globalization;
using Microsoft.AspNetCore.Connections;
using Raft.Actors.Transport.Sockets;
using Raft.AspNetCore.Requests;

namespace Raft.Host.Http;

/// <summary>
/// Limits the number of concurrent connections. A few more are admitted for one request each, so that clients cannot lock out
/// the probes and the operator: a failed liveness probe would restart a healthy server.
/// </summary>
internal sealed class ConnectionLimiter(int maxConnections, RateLimitedHttpLog log)
{
    private const int MaxOverflow = 64;
    private const string LimitsFile = "/proc/self/limits";

    private static readonly string[] OverflowPaths = ["/health", "/cluster", "/status", "/metrics"];

    private readonly PendingConnections<ConnectionContext> _overflow = new(MaxOverflow);
    private int _open;

    /// <summary>Returns this process's limit on open files; null if it has none, or the platform is not Linux.</summary>
    public static long? ReadFileLimit()
    {
        var lines = File.Exists(LimitsFile) ? File.ReadAllLines(LimitsFile) : [];
        var line = Array.Find(lines, static candidate => candidate.StartsWith("Max open files", StringComparison.Ordinal));
        return line?.Split(' ', StringSplitOptions.RemoveEmptyEntries) is [_, _, _, var soft, ..]
            && long.TryParse(soft, CultureInfo.InvariantCulture, out var limit) ? limit : null;
    }

    /// <summary>Lowers a limit on connections, so that half of the file descriptors remain for the runtime and storage.</summary>
    public static int Fit(int maxConnections, long? fileLimit) =>
        fileLimit is { } files ? (int)Math.Clamp((files / 2) - MaxOverflow, 1, maxConnections) : maxConnections;

    /// <summary>Refuses a client's request on a connection beyond the limit, and closes that connection afterwards.</summary>
    public static Task RefuseOverflowAsync(HttpContext context, RequestDelegate next)
    {
        if (context.Features.Get<OverflowFeature>() is not { } overflow)
        {
            return next(context);
        }

        context.Response.Headers.Connection = "close";
        if (Array.Exists(OverflowPaths, path => context.Request.Path.StartsWithSegments(path, StringComparison.Ordinal)))
        {
            return next(context);
        }

        throw new RequestRefusedException(StatusCodes.Status503ServiceUnavailable, $"{overflow.Reason}; try another server");
    }

    /// <summary>Serves a connection. It runs before the TLS handshake, so that one that never completes counts too.</summary>
    public async Task ServeAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        if (Interlocked.Increment(ref _open) > maxConnections)
        {
            Interlocked.Decrement(ref _open);
            await ServeOverflowAsync(connection, next);
            return;
        }

        try
        {
            await next(connection);
        }
        finally
        {
            Interlocked.Decrement(ref _open);
        }
    }

    private async Task ServeOverflowAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        var reason = $"{maxConnections} connections are already open (host.http.max-connections)";
        log.Warn($"new connections serve only probes and status: {reason}");
        connection.Features.Set(new OverflowFeature(reason));

        // A probe needs only milliseconds, so the oldest connection is the least likely to be one.
        _overflow.Add(connection)?.Abort(new ConnectionAbortedException("too many connections"));
        try
        {
            await next(connection);
        }
        finally
        {
            _overflow.Remove(connection);
        }
    }

    private sealed record OverflowFeature(string Reason);
}
