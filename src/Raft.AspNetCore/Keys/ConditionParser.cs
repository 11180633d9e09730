using System.Globalization;
using Microsoft.Extensions.Primitives;
using Raft.AspNetCore.Requests;
using Raft.Collections.StateMachine;

namespace Raft.AspNetCore.Keys;

/// <summary>
/// Parses the condition of a compare-and-set from If-Match, If-None-Match or the <c>expect</c> query parameter.
/// </summary>
internal static class ConditionParser
{
    public const string ExpectParameter = "expect";

    /// <summary>Returns the request's condition.</summary>
    /// <exception cref="RequestRefusedException">The condition is malformed, or there is more than one.</exception>
    public static KeyValueCondition Read(IHeaderDictionary headers, RequestTarget target)
    {
        var found = new List<KeyValueCondition>(1);
        if (headers.IfMatch.Count > 0)
        {
            found.Add(IfMatch(headers.IfMatch));
        }

        if (headers.IfNoneMatch.Count > 0)
        {
            found.Add(headers.IfNoneMatch is [{ } only] && only.Trim() == "*"
                ? KeyValueCondition.Absent
                : throw Refused(
                    $"If-None-Match: {ForDisplay(headers.IfNoneMatch)} is not supported; use * to require that the key does not "
                    + "exist"));
        }

        if (target.Parameter(ExpectParameter) is { } expected)
        {
            found.Add(KeyValueCondition.ValueIs(PercentEncoding.Decode(
                expected, $"value of '{ExpectParameter}'", KeyValueLimits.MaxExpectedValueBytes)));
        }

        return found.Count switch
        {
            0 => KeyValueCondition.None,
            1 => found[0],
            _ => throw Refused("give only one condition: If-Match, If-None-Match or the parameter expect"),
        };
    }

    /// <exception cref="RequestRefusedException">The header is malformed.</exception>
    public static KeyValueCondition IfMatch(StringValues header)
    {
        var text = header is [{ } only] ? only.Trim() : string.Empty;
        if (text == "*")
        {
            return KeyValueCondition.Present;
        }

        return text is ['"', .., '"'] and { Length: > 2 }
            && long.TryParse(text.AsSpan(1, text.Length - 2), NumberStyles.None, CultureInfo.InvariantCulture, out var version)
            && version > 0
                ? KeyValueCondition.VersionIs(version)
                : throw Refused(
                    $"If-Match: {ForDisplay(header)} is not supported; use \"<version>\" including the quotes, as returned in "
                    + "ETag, or * to require that the key exists");
    }

    private static string ForDisplay(StringValues header) => RequestTarget.Truncate(header.ToString());

    private static RequestRefusedException Refused(string message) => new(StatusCodes.Status400BadRequest, message);
}
