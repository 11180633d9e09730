using Microsoft.AspNetCore.Http.Features;

namespace Raft.AspNetCore.Requests;

/// <summary>Starts a response whose reader needs each part at once, such as an event or a progress report.</summary>
internal static class StreamedResponse
{
    public static void Prepare(HttpContext context, string contentType)
    {
        context.Response.ContentType = contentType;
        context.Response.Headers.CacheControl = "no-store";
        context.Features.Get<IHttpResponseBodyFeature>()?.DisableBuffering();

        // nginx would hold the bytes back until its buffer is full, and write a large response to its own disk.
        context.Response.Headers["X-Accel-Buffering"] = "no";
    }
}
