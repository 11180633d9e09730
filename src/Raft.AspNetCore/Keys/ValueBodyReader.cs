using Microsoft.AspNetCore.Http.Features;
using Raft.AspNetCore.Requests;
using Raft.Collections.StateMachine;

namespace Raft.AspNetCore.Keys;

/// <summary>Reads a value from a request body, enforcing the maximum value size.</summary>
internal static class ValueBodyReader
{
    private const int InitialBufferBytes = RequestMemory.UnchargedBytes - 1;

    // The value is in memory twice: in the body buffer and in the encoded command.
    private const int Copies = 2;

    /// <summary>Reads the request body.</summary>
    /// <exception cref="RequestRefusedException">
    /// The body is missing or too large, exceeds the memory budget, or does not arrive in time.
    /// </exception>
    /// <remarks>
    /// The buffer grows with the bytes received, not to the declared Content-Length, so a client that declares a large body
    /// and sends nothing uses no memory.
    /// </remarks>
    public static async Task<ReadOnlyMemory<byte>> ReadAsync(HttpContext context, Deadline deadline)
    {
        var length = context.Request.ContentLength;
        if (length is null && context.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody != true)
        {
            throw new RequestRefusedException(
                StatusCodes.Status411LengthRequired,
                "the request has no body; send the value as the body, with Content-Length: 0 for an empty one");
        }

        if (length > KeyValueLimits.MaxValueBytes)
        {
            throw TooLarge($"{length}");
        }

        var memory = context.Features.GetRequired<RequestMemory>();
        using var timeoutSource = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted);
        timeoutSource.CancelAfter(deadline.Remaining);
        try
        {
            // One extra byte lets the loop detect the end of the body without growing the buffer.
            var buffer = new byte[Math.Min(length ?? InitialBufferBytes, InitialBufferBytes) + 1];
            var filled = 0;
            while (true)
            {
                var read = await context.Request.Body.ReadAsync(buffer.AsMemory(filled), timeoutSource.Token);
                if (read == 0)
                {
                    return buffer.AsMemory(0, filled);
                }

                filled += read;
                if (filled > KeyValueLimits.MaxValueBytes)
                {
                    throw TooLarge($"more than {KeyValueLimits.MaxValueBytes}");
                }

                if (filled == buffer.Length)
                {
                    var size = (int)Math.Min(buffer.Length * 2L, (length ?? KeyValueLimits.MaxValueBytes) + 1);
                    memory.Reserve((long)size * Copies);
                    Array.Resize(ref buffer, size);
                }
            }
        }
        catch (OperationCanceledException) when (!context.RequestAborted.IsCancellationRequested)
        {
            throw new RequestRefusedException(
                StatusCodes.Status408RequestTimeout, "the request body did not arrive within the request timeout");
        }
    }

    private static RequestRefusedException TooLarge(string size) =>
        new(StatusCodes.Status413PayloadTooLarge, $"the value has {size} bytes, but the limit is {KeyValueLimits.MaxValueBytes}");
}
