using System.Globalization;
using System.Text;

namespace Raft.Actors.Serialization;

/// <summary>A payload as people can read it, also where its type is unknown.</summary>
internal static class PayloadText
{
    /// <summary>The beginning of a text, a number, or an object as JSON; null for others.</summary>
    /// <param name="payload">The payload.</param>
    /// <param name="maxCharacters">Where it is cut off, with an ellipsis.</param>
    /// <exception cref="PayloadException">It was a text or a number, and makes no sense.</exception>
    public static string? Of(EncodedPayload payload, int maxCharacters)
    {
        // No character has more than four bytes.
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
