using System.Buffers;
using System.Buffers.Text;
using System.Globalization;
using System.Text;

namespace Raft.AspNetCore.Keys;

/// <summary>
/// Writes a change as a server-sent event, one chunk at a time. A change can be megabytes in size, and a slow client must not
/// force the server to buffer it. Between chunks, the writer stores only its position.
/// </summary>
internal sealed class ChangeEventWriter
{
    /// <summary>
    /// The size of one chunk of a key or value, in bytes. It is a multiple of three, so that base64 chunks can be
    /// concatenated.
    /// </summary>
    public const int ChunkBytes = 12 * 1024;

    private Part _part;
    private int _offset;
    private bool _hidesSegments;

    private enum Part
    {
        Head,
        Key,
        Value,
    }

    /// <summary>Whether an event has been partially written.</summary>
    public bool IsMidEvent => _part != Part.Head;

    /// <summary>Writes the next chunk of a change.</summary>
    /// <param name="output">The destination buffer.</param>
    /// <param name="change">The change.</param>
    /// <param name="endsCommand">
    /// Whether this is the command's last change. If not, the event id is the index minus one, so that a client that
    /// reconnects resumes with this command instead of skipping its remaining changes.
    /// </param>
    /// <returns><see langword="true"/> if the event is complete.</returns>
    public bool Write(IBufferWriter<byte> output, KeyChange change, bool endsCommand = true)
    {
        if (_part == Part.Head)
        {
            var kind = change.Value is null ? "delete" : "put";
            var id = endsCommand ? change.Index : change.Index - 1;
            WriteText(output, string.Create(
                CultureInfo.InvariantCulture,
                $"id: {id}\nevent: {kind}\ndata: {{\"index\":{change.Index},\"key\":\""));
            _part = Part.Key;
            _hidesSegments = PercentEncoding.IsRewrittenAsPath(change.Key.Span);
        }

        if (_part == Part.Key)
        {
            WriteText(output, PercentEncoding.Encode(NextChunk(change.Key.Span), _hidesSegments));
            if (_offset < change.Key.Length)
            {
                return false;
            }

            WriteText(output, change.Value is null ? "\"" : "\",\"value\":\"");
            _part = Part.Value;
            _offset = 0;
        }

        if (change.Value is { } value)
        {
            var chunk = NextChunk(value.Span);
            Base64.EncodeToUtf8(chunk, output.GetSpan(Base64.GetMaxEncodedToUtf8Length(chunk.Length)), out _, out var written);
            output.Advance(written);
            if (_offset < value.Length)
            {
                return false;
            }

            WriteText(output, "\"");
        }

        WriteText(output, change.IsExpired ? ",\"expired\":true}\n\n" : "}\n\n");
        _part = Part.Head;
        _offset = 0;
        return true;
    }

    private static void WriteText(IBufferWriter<byte> output, string text) => Encoding.UTF8.GetBytes(text, output);

    private ReadOnlySpan<byte> NextChunk(ReadOnlySpan<byte> bytes)
    {
        var chunk = bytes.Slice(_offset, Math.Min(ChunkBytes, bytes.Length - _offset));
        _offset += chunk.Length;
        return chunk;
    }
}
