using System.Text;
using System.Text.Json;
using Raft.AspNetCore.Requests;
using Raft.Collections.StateMachine;

namespace Raft.AspNetCore.Keys;

/// <summary>Reads a body that is a JSON array with one object for each key.</summary>
internal static class KeyBatchReader
{
    /// <summary>The size limit of the body. The longest key fits percent-encoded, beside the longest value in base64.</summary>
    public const int MaxBodyBytes = 5 * 1024 * 1024;

    // The body, its strings in UTF-16, their bytes, and the encoded command.
    private const int Copies = 5;

    /// <summary>Reads the body, and converts each element to a command.</summary>
    /// <param name="request">The request.</param>
    /// <param name="noun">The name of an element in errors.</param>
    /// <param name="convert">Converts an element and its stored key, or throws <see cref="JsonException"/>.</param>
    /// <exception cref="RequestRefusedException">The body is malformed or too large.</exception>
    public static async Task<List<KeyValueCommand>> ReadAsync<T>(
        KeyRequest request, string noun, Func<T, byte[], KeyValueCommand> convert)
        where T : KeyLine
    {
        var body = await ValueBodyReader.ReadAsync(request.Context, request.Deadline, $"array of {noun}s", MaxBodyBytes, Copies);
        return Parse(request, body.Span.StartsWith(Encoding.UTF8.Preamble) ? body.Span[3..] : body.Span, noun, convert);
    }

    private static List<KeyValueCommand> Parse<T>(
        KeyRequest request, ReadOnlySpan<byte> body, string noun, Func<T, byte[], KeyValueCommand> convert)
        where T : KeyLine
    {
        var commands = new List<KeyValueCommand>();
        var reader = new Utf8JsonReader(body);
        var isInArray = false;
        try
        {
            isInArray = reader.Read() && reader.TokenType == JsonTokenType.StartArray;
            while (isInArray && reader.Read() && reader.TokenType != JsonTokenType.EndArray)
            {
                if (commands.Count == KeyValueLimits.MaxTransactionKeys)
                {
                    throw new RequestRefusedException(
                        StatusCodes.Status413PayloadTooLarge,
                        $"the request has more than {KeyValueLimits.MaxTransactionKeys} {noun}s; send them in several requests");
                }

                RefuseNull(reader);
                var element = JsonSerializer.Deserialize<T>(ref reader, KeyLine.Strict)!;
                commands.Add(convert(element, ReadKey(request, element)));
            }

            if (isInArray)
            {
                isInArray = false;

                // This throws if anything follows the array.
                _ = reader.Read();
                return commands;
            }
        }
        catch (JsonException malformed) when (isInArray)
        {
            throw KeyRequest.Invalid($"{noun} {commands.Count} (counted from 0) is invalid: {Shorten(malformed.Message)}");
        }
        catch (JsonException)
        {
            // The error below says what is expected.
        }

        throw KeyRequest.Invalid($"the body must be one JSON array of {noun}s, in UTF-8");
    }

    // "ifVersion": null is what a client sends for a variable that it never set, and would drop the condition.
    private static void RefuseNull(Utf8JsonReader reader)
    {
        if (reader.TokenType != JsonTokenType.StartObject)
        {
            throw new JsonException("it must be an object");
        }

        while (reader.Read() && reader.TokenType != JsonTokenType.EndObject)
        {
            if (reader.TokenType is JsonTokenType.Null or JsonTokenType.StartObject or JsonTokenType.StartArray)
            {
                throw new JsonException("a member is null, an object or an array; leave it out, or send JSON as a string");
            }
        }
    }

    private static byte[] ReadKey(KeyRequest request, KeyLine line)
    {
        try
        {
            return line.Key is { } text && request.Decode(text, "key", isInUrl: false) is { Length: > 0 } key
                ? key
                : throw new JsonException("its 'key' is missing or empty");
        }
        catch (RequestRefusedException refused)
        {
            throw new JsonException(refused.Message, refused);
        }
    }

    // The parser quotes the name of an unknown member, which may be as long as the body.
    private static string Shorten(string message) => message.Length <= 300 ? message : message[..300] + "…";
}
