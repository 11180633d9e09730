using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Raft.AspNetCore.Requests;

/// <summary>Writes JSON responses. Each ends with a newline, so that it displays well in a terminal.</summary>
internal static class JsonResponse
{
    private static readonly JsonSerializerOptions Options = new(JsonSerializerDefaults.Web)
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        WriteIndented = true,
    };

    /// <summary>Returns the JSON representation of an outcome.</summary>
    public static string Text(RaftOutcome outcome) => outcome switch
    {
        RaftOutcome.Done => "done",
        RaftOutcome.NotDone => "notDone",
        _ => "unknown",
    };

    public static async Task WriteAsync(HttpContext context, int status, object body)
    {
        // One array, because each write to the body is sent on its own.
        byte[] bytes = [.. JsonSerializer.SerializeToUtf8Bytes(body, Options), (byte)'\n'];
        context.Response.StatusCode = status;
        context.Response.ContentType = "application/json; charset=utf-8";
        context.Response.ContentLength = bytes.Length;

        // The response reflects the current state. Without this header a cache may store it, even a 404 for a missing key.
        context.Response.Headers.CacheControl = "no-store";
        if (!HttpMethods.IsHead(context.Request.Method))
        {
            await context.Response.Body.WriteAsync(bytes, context.RequestAborted);
        }
    }

    public static Task ErrorAsync(HttpContext context, int status, string error, RaftOutcome outcome) =>
        WriteAsync(context, status, new ErrorBody(error, Text(outcome)));
}

/// <summary>The body of every error response.</summary>
/// <param name="Error">The problem and its remedy.</param>
/// <param name="Outcome">One of <c>done</c>, <c>notDone</c> and <c>unknown</c>.</param>
internal sealed record ErrorBody(string Error, string Outcome)
{
    /// <summary>The leader's id, if the responding node is not the leader and knows it.</summary>
    public string? Leader { get; init; }

    /// <summary>Whether retrying the same request can never succeed; omitted if unknown.</summary>
    public bool? Permanent { get; init; }

    /// <summary>True if what the request asks for is already so; otherwise omitted.</summary>
    public bool? Redundant { get; init; }

    /// <summary>With status 412, the key's current version, or 0 if the key does not exist.</summary>
    public long? Version { get; init; }
}
