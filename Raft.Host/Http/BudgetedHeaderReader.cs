using System.IO.Pipelines;
using System.Runtime.CompilerServices;
using Microsoft.AspNetCore.Connections;
using Raft.AspNetCore.Requests;

namespace Raft.Host.Http;

/// <summary>
/// Charges a connection's incomplete request line and headers to the memory budget. Kestrel buffers them until they are
/// complete, so many connections with long request lines could otherwise use unbounded memory.
/// </summary>
/// <param name="connection">The connection's input.</param>
/// <param name="budget">The memory budget to charge.</param>
/// <remarks>
/// A long line reserves memory as it arrives and holds it until the request ends (<see cref="Release"/>), because the strings
/// parsed from it live that long. No response can be sent in the middle of a line, so the connection is aborted if the budget
/// is exhausted.
/// </remarks>
internal sealed class BudgetedHeaderReader(PipeReader connection, MemoryBudget budget) : PipeReader
{
    /// <summary>The number of body bytes that Kestrel may read ahead.</summary>
    public const int ReadAheadBytes = 32 * 1024;

    /// <summary>
    /// The size up to which a request's line and headers are not charged. It exceeds the read-ahead, so that a buffered body
    /// is never counted as headers.
    /// </summary>
    public const int FreeBytes = ReadAheadBytes + (8 * 1024);

    /// <summary>
    /// The memory cost of one byte of the request line: the byte itself, two bytes in each of three strings, and one byte in
    /// the decoded key.
    /// </summary>
    public const int CostPerByte = 8;

    private long _reserved;

    /// <summary>Serves a connection, and charges its buffered request headers to the memory budget.</summary>
    public static async Task ServeAsync(ConnectionContext connection, ConnectionDelegate next, MemoryBudget budget)
    {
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
        }
    }

    /// <summary>Returns the reserved memory to the budget when the request or the connection ends.</summary>
    public void Release() => budget.Return(Interlocked.Exchange(ref _reserved, 0));

    /// <inheritdoc />
    public override ValueTask<System.IO.Pipelines.ReadResult> ReadAsync(CancellationToken cancellationToken = default)
    {
        var read = connection.ReadAsync(cancellationToken);
        return read.IsCompletedSuccessfully
            ? new ValueTask<System.IO.Pipelines.ReadResult>(Charge(read.Result))
            : ChargeAsync(read);
    }

    /// <inheritdoc />
    public override bool TryRead(out System.IO.Pipelines.ReadResult result)
    {
        if (!connection.TryRead(out result))
        {
            return false;
        }

        Charge(result);
        return true;
    }

    /// <inheritdoc />
    public override void AdvanceTo(SequencePosition consumed) => connection.AdvanceTo(consumed);

    /// <inheritdoc />
    public override void AdvanceTo(SequencePosition consumed, SequencePosition examined) =>
        connection.AdvanceTo(consumed, examined);

    /// <inheritdoc />
    public override void CancelPendingRead() => connection.CancelPendingRead();

    /// <inheritdoc />
    public override void Complete(Exception? exception = null) => connection.Complete(exception);

    [AsyncMethodBuilder(typeof(PoolingAsyncValueTaskMethodBuilder<>))]
    private async ValueTask<System.IO.Pipelines.ReadResult> ChargeAsync(ValueTask<System.IO.Pipelines.ReadResult> read) =>
        Charge(await read);

    private System.IO.Pipelines.ReadResult Charge(System.IO.Pipelines.ReadResult result)
    {
        var needed = result.Buffer.Length <= FreeBytes ? 0 : result.Buffer.Length * CostPerByte;
        if (needed > _reserved)
        {
            if (!budget.TryReserve(needed - _reserved))
            {
                throw new ConnectionAbortedException(
                    $"not enough memory for a request line of {result.Buffer.Length} bytes or more (host.http.max-memory)");
            }

            _reserved = needed;
        }

        return result;
    }

    private sealed record Duplex(PipeReader Input, PipeWriter Output) : IDuplexPipe;
}
