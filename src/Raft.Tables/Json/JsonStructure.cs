namespace Raft.Tables.Json;

/// <summary>Compares the structure of two well-formed JSON values, several times faster than parsing one.</summary>
internal static class JsonStructure
{
    /// <summary>Returns whether two values have the same properties at the same positions. In doubt, it returns false.</summary>
    public static bool DifferOnlyInScalars(ReadOnlySpan<byte> left, ReadOnlySpan<byte> right)
    {
        // The values of these properties are names, or decide which properties an object has.
        if (left.IndexOf("\"$type\""u8) >= 0 || left.IndexOf("\"@nulls\""u8) >= 0)
        {
            return false;
        }

        while (!left.IsEmpty && !right.IsEmpty)
        {
            var token = Take(ref left);
            var otherToken = Take(ref right);
            if (!token.SequenceEqual(otherToken) && !(IsScalar(token, left) && IsScalar(otherToken, right)))
            {
                return false;
            }
        }

        return left.IsEmpty && right.IsEmpty;
    }

    private static bool IsScalar(ReadOnlySpan<byte> token, ReadOnlySpan<byte> rest) =>
        !IsDelimiter(token[0]) && rest is [] or [(byte)',' or (byte)'}' or (byte)']', ..];

    private static bool IsDelimiter(byte next) => (char)next is ',' or ':' or '{' or '}' or '[' or ']' or <= ' ';

    /// <summary>Removes the first token: a delimiter, a string, a number or a literal.</summary>
    private static ReadOnlySpan<byte> Take(scoped ref ReadOnlySpan<byte> json)
    {
        var length = 1;
        if (json[0] == '"')
        {
            length += json[length..].IndexOfAny((byte)'"', (byte)'\\') + 1;
            while (json[length - 1] == '\\')
            {
                length += json[(length + 1)..].IndexOfAny((byte)'"', (byte)'\\') + 2;
            }
        }
        else if (!IsDelimiter(json[0]))
        {
            while (length < json.Length && !IsDelimiter(json[length]))
            {
                length++;
            }
        }

        var token = json[..length];
        json = json[length..];
        return token;
    }
}
