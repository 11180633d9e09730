using System.IO.Pipelines;
using Microsoft.AspNetCore.Connections;
using Raft.AspNetCore.Requests;

namespace Raft.Host.Http;

/// <summary>
/// Limits the number of concurrent connections, and charges each one's buffered request headers to the memory budget.
/// </summary>
internal sealed class ConnectionLimiter(int maxConnections, MemoryBudget budget, RateLimitedHttpLog log)
{
    private int _open;

    /// <summary>Serves a connection, or closes it if the limit has been reached.</summary>
    public async Task ServeAsync(ConnectionContext connection, ConnectionDelegate next)
    {
        if (Interlocked.Increment(ref _open) > maxConnections)
        {
            Interlocked.Decrement(ref _open);
            log.Warn($"closed a new connection: {maxConnections} connections are already open (host.http.max-connections)");
            connection.Abort(new ConnectionAbortedException("too many connections"));
            return;
        }

        var transport = connection.Transport;
        var reader = new BudgetedHeaderReader(transport.Input, budget);
        connection.Transport = new Duplex(reader, transport.Output);
        connection.Features.Set(reader);
        try
        {
            await next(connection);
        }
        finally
        {
            connection.Transport = transport;
            reader.Release();
            Interlocked.Decrement(ref _open);
        }
    }

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
