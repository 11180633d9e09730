using Microsoft.AspNetCore.Http.Features;
using Raft.AspNetCore.Requests;
using Raft.Collections.StateMachine;

namespace Raft.AspNetCore.Keys;

/// <summary>Reads a request body into memory, within a size limit and the memory budget.</summary>
internal static class ValueBodyReader
{
    private const int InitialBufferBytes = RequestMemory.UnchargedBytes - 1;

    /// <summary>Reads a body that is one value. It is in memory twice: in the buffer and in the encoded command.</summary>
    public static Task<ReadOnlyMemory<byte>> ReadAsync(HttpContext context, Deadline deadline) =>
        ReadAsync(context, deadline, "value", KeyValueLimits.MaxValueBytes, copies: 2);

    /// <summary>Reads the request body.</summary>
    /// <exception cref="RequestRefusedException">
    /// The body is missing or too large, exceeds the memory budget, or does not arrive in time.
    /// </exception>
    /// <remarks>
    /// The buffer grows with the bytes received, not to the declared Content-Length, so a client that declares a large body
    /// and sends nothing uses no memory.
    /// </remarks>
    public static async Task<ReadOnlyMemory<byte>> ReadAsync(
        HttpContext context, Deadline deadline, string name, int maxBytes, int copies)
    {
        var length = context.Request.ContentLength;
        if (length is null && context.Features.Get<IHttpRequestBodyDetectionFeature>()?.CanHaveBody != true)
        {
            throw new RequestRefusedException(
                StatusCodes.Status411LengthRequired,
                $"the request has no body; send the {name} as the body, with Content-Length: 0 for an empty one");
        }

        if (length > maxBytes)
        {
            throw TooLarge($"{length}");
        }

        var memory = context.Features.Get<RequestMemory>();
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
                if (filled > maxBytes)
                {
                    throw TooLarge($"more than {maxBytes}");
                }

                if (filled == buffer.Length)
                {
                    var size = (int)Math.Min(buffer.Length * 2L, (length ?? maxBytes) + 1);
                    memory?.Reserve((long)size * copies);
                    Array.Resize(ref buffer, size);
                }
            }
        }
        catch (OperationCanceledException) when (!context.RequestAborted.IsCancellationRequested)
        {
            throw new RequestRefusedException(
                StatusCodes.Status408RequestTimeout, "the request body did not arrive within the request timeout");
        }

        RequestRefusedException TooLarge(string size) =>
            new(StatusCodes.Status413PayloadTooLarge, $"the {name} has {size} bytes, but the limit is {maxBytes}");
    }
}
