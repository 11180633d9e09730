namespace Raft.Messages;

/// <summary>
/// Describes a command, query or result by its type or size, for log messages. The content is application data and is never
/// logged.
/// </summary>
internal static class PayloadName
{
    public static string Of(object? payload) => payload switch
    {
        null => "null",
        byte[] bytes => $"{bytes.Length} bytes",
        ReadOnlyMemory<byte> bytes => $"{bytes.Length} bytes",
        Memory<byte> bytes => $"{bytes.Length} bytes",
        EncodedPayload encoded => $"{encoded.Length} encoded bytes",
        CapturedObject captured => Of(captured.Payload),
        _ => payload.GetType().ToString(),
    };
}
