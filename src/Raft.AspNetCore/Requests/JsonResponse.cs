using System.Buffers;
using System.IO.Pipelines;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Raft.AspNetCore.Requests;

/// <summary>Writes JSON responses. Each ends with a newline, so that it displays well in a terminal.</summary>
internal static class JsonResponse
{
    private const int SegmentBytes = 64 * 1024;

    // Up to this size, a response counts as a connection's buffer, so that the status is served when the budget is used up.
    private const int MaxUnchargedBytes = 256 * 1024;

    // The JSON, and the objects that it was written from.
    private const int CostPerByte = 2;

    private static readonly PipeOptions Segmented = new(pauseWriterThreshold: 0, minimumSegmentSize: SegmentBytes);

    private static readonly JsonWriterOptions WriterOptions = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        Indented = true,
        SkipValidation = true,
    };

    private static readonly JsonSerializerOptions Options = new(JsonSerializerDefaults.Web)
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        Encoder = WriterOptions.Encoder,
        Converters = { new ChunkedStringConverter() },
    };

    /// <summary>Returns the JSON representation of an outcome.</summary>
    public static string Text(RaftOutcome outcome) => outcome switch
    {
        RaftOutcome.Done => "done",
        RaftOutcome.NotDone => "notDone",
        _ => "unknown",
    };

    /// <exception cref="RequestRefusedException">The result of a read exceeds the memory budget.</exception>
    public static async Task WriteAsync(HttpContext context, int status, object body)
    {
        // One array would be copied whenever it grows, and again into the buffer of a client that is not reading.
        var buffer = new Pipe(Segmented);
        try
        {
            using (var writer = new Utf8JsonWriter(buffer.Writer, WriterOptions))
            {
                JsonSerializer.Serialize(writer, body, Options);
            }

            buffer.Writer.Write("\n"u8);
            await buffer.Writer.CompleteAsync();
            await SendAsync(context, status, (await buffer.Reader.ReadAsync()).Buffer);
        }
        finally
        {
            await buffer.Reader.CompleteAsync();
        }
    }

    public static Task ErrorAsync(HttpContext context, int status, string error, RaftOutcome outcome) =>
        WriteAsync(context, status, new ErrorBody(error, Text(outcome)));

    private static async Task SendAsync(HttpContext context, int status, ReadOnlySequence<byte> json)
    {
        // A refusal says that nothing was applied, which is true only of a read.
        if (json.Length > MaxUnchargedBytes && status == StatusCodes.Status200OK && HttpMethods.IsGet(context.Request.Method))
        {
            context.Features.Get<RequestMemory>()?.Reserve(json.Length * CostPerByte);
        }

        context.Response.StatusCode = status;
        context.Response.ContentType = "application/json; charset=utf-8";
        context.Response.ContentLength = json.Length;

        // The response reflects the current state. Without this header a cache may store it, even a 404 for a missing key.
        context.Response.Headers.CacheControl = "no-store";
        if (!HttpMethods.IsHead(context.Request.Method))
        {
            for (var rest = json; !rest.IsEmpty;)
            {
                var chunk = rest.First[..Math.Min(rest.First.Length, SegmentBytes)];
                await context.Response.Body.WriteAsync(chunk, context.RequestAborted);
                rest = rest.Slice(chunk.Length);
            }
        }
    }

    /// <summary>Writes a long string in chunks. To escape it at once, the writer would rent up to 30 times its length.</summary>
    private sealed class ChunkedStringConverter : JsonConverter<string>
    {
        private const int ChunkLength = 1024;

        public override string? Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            reader.GetString();

        public override void Write(Utf8JsonWriter writer, string value, JsonSerializerOptions options)
        {
            var rest = value.AsSpan();
            for (; rest.Length > ChunkLength; rest = rest[ChunkLength..])
            {
                writer.WriteStringValueSegment(rest[..ChunkLength], isFinalSegment: false);
            }

            writer.WriteStringValueSegment(rest, isFinalSegment: true);
        }
    }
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
