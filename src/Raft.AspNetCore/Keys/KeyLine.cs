using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using Raft.Collections.StateMachine;

namespace Raft.AspNetCore.Keys;

/// <summary>The response of <c>GET /kv</c>. COMPAT(0.4.0): its servers send no revision.</summary>
internal sealed record KeyPage(IEnumerable<KeyLine> Keys, bool Truncated, string? Cursor, long? Revision);

/// <summary>A key with its value in JSON, as a list returns it and an import takes it.</summary>
internal record KeyLine
{
    /// <summary>Stands for a time to live, and leaves the key's expiry as it is.</summary>
    public const string Keep = "keep";

    /// <summary>Stands for a time to live, and ends the key's expiry.</summary>
    public const string Permanent = "permanent";

    /// <summary>The options for reading. A misspelled condition must not turn into an unconditional write.</summary>
    public static readonly JsonSerializerOptions Strict = new()
    {
        PropertyNamingPolicy = JsonNamingPolicy.CamelCase,
        AllowDuplicateProperties = false,
        UnmappedMemberHandling = JsonUnmappedMemberHandling.Disallow,
    };

    private static readonly long MaxDeadline = DateTimeOffset.MaxValue.ToUnixTimeMilliseconds();

    /// <summary>The key. It is percent-encoded over HTTP, and has its <see cref="KeySpelling"/> in a file.</summary>
    public string? Key { get; init; }

    /// <summary>In a list, the key for a client that encodes its URLs itself, if it is UTF-8. An import ignores it.</summary>
    public string? PlainKey { get; init; }

    /// <summary>The value, if it is UTF-8.</summary>
    public string? Value { get; init; }

    /// <summary>Any other value.</summary>
    public byte[]? Base64 { get; init; }

    /// <summary>The milliseconds that the key has left; null if it is permanent.</summary>
    public long? TtlMs { get; init; }

    /// <summary>When the key expires, unless an outage would prolong its life. An import prefers it to the time left.</summary>
    public DateTime? ExpiresAt { get; init; }

    /// <summary>The key's version in a list. An import ignores it.</summary>
    public long? Version { get; init; }

    public KeyLine WithValue(ReadOnlySpan<byte> value) => System.Text.Unicode.Utf8.IsValid(value)
        ? this with { Value = Encoding.UTF8.GetString(value) }
        : this with { Base64 = value.ToArray() };

    /// <exception cref="JsonException">The line has no value, or two, or one that is too large.</exception>
    public byte[] ReadValue()
    {
        var value = (Value, Base64) switch
        {
            ({ } text, null) => Encoding.UTF8.GetBytes(text),
            (null, { } bytes) => bytes,
            _ => throw new JsonException("give either 'value' with a string, or 'base64'"),
        };
        return value.Length <= KeyValueLimits.MaxValueBytes
            ? value
            : throw new JsonException($"the value has {value.Length} bytes, but the limit is {KeyValueLimits.MaxValueBytes}");
    }

    public KeyLine WithDeadline(long? deadline) => deadline is { } time
        ? this with { ExpiresAt = DateTimeOffset.FromUnixTimeMilliseconds(Math.Clamp(time, 0, MaxDeadline)).UtcDateTime }
        : this;

    /// <summary>Returns <see cref="ExpiresAt"/> in milliseconds since the Unix epoch.</summary>
    /// <exception cref="JsonException">It has no time zone.</exception>
    public long? ReadDeadline() => ExpiresAt switch
    {
        null => null,
        { Kind: DateTimeKind.Unspecified } => throw new JsonException("'expiresAt' has no time zone; end it with Z for UTC"),
        { } time => new DateTimeOffset(time.ToUniversalTime()).ToUnixTimeMilliseconds(),
    };

    /// <summary>Returns the time to live of a command: 0 for a permanent key.</summary>
    /// <exception cref="JsonException">The time is out of range.</exception>
    public long ReadTimeToLive() => TtlMs is null or (> 0 and <= KeyValueLimits.MaxTimeToLive)
        ? TtlMs ?? 0
        : throw new JsonException(
            $"'ttlMs' is {TtlMs}, but must be from 1 to {KeyValueLimits.MaxTimeToLive}; leave it out for a permanent key");
}
