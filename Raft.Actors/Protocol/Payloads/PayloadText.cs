using System.Globalization;
using System.Text;

namespace Raft.Actors.Protocol.Payloads;

/// <summary>Renders a payload as human-readable text, even if its type is unknown.</summary>
internal static class PayloadText
{
    /// <summary>Returns a string, number or JSON payload; null for other formats.</summary>
    /// <exception cref="PayloadException">A string or number payload is malformed.</exception>
    public static string? Of(EncodedPayload payload) => payload.Format switch
    {
        PayloadFormat.Json => Encoding.UTF8.GetString(payload.Bytes.Span),
        PayloadFormat.Primitive => Convert.ToString(PrimitiveValues.Read(payload.Bytes.Span), CultureInfo.InvariantCulture),
        _ => null,
    };
}
