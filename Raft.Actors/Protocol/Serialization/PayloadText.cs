using System.Globalization;
using System.Text;

namespace Raft.Actors.Protocol.Serialization;

/// <summary>Renders a payload as human-readable text, even if its type is unknown.</summary>
internal static class PayloadText
{
    /// <summary>Returns a preview of a string, number or JSON payload; null for other formats.</summary>
    /// <param name="payload">The payload.</param>
    /// <param name="maxCharacters">The length at which the preview is truncated with an ellipsis.</param>
    /// <exception cref="PayloadException">A string or number payload is malformed.</exception>
    public static string? Of(EncodedPayload payload, int maxCharacters)
    {
        // Decode only enough bytes for the preview: a UTF-8 character has at most four bytes.
        var bytes = payload.Bytes.Span;
        var text = payload.Format switch
        {
            PayloadFormat.Json => Encoding.UTF8.GetString(bytes[..Math.Min(bytes.Length, 4 * (maxCharacters + 1))]),
            PayloadFormat.Plain => Convert.ToString(PlainValues.Read(bytes), CultureInfo.InvariantCulture),
            _ => null,
        };
        return text?.Length > maxCharacters ? string.Concat(text.AsSpan(0, maxCharacters), "…") : text;
    }
}
