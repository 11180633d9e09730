using System.Collections.Immutable;

namespace Raft.AspNetCore.Requests;

/// <summary>The raw target of a request line: its path and query parameters, still percent-encoded.</summary>
/// <param name="Path">The path, without the group prefix.</param>
/// <param name="Parameters">The query parameters, in request order. A plus sign in a value has become a space.</param>
internal sealed record RequestTarget(string Path, ImmutableArray<KeyValuePair<string, string>> Parameters)
{
    /// <summary>The path prefix that precedes a group's name.</summary>
    public const string GroupPrefix = "/groups/";

    private const string KeyPathPrefix = "/kv/";
    private const string KeyParameter = "key";

    // No valid request has this many query parameters. Each one costs about 100 bytes of memory, and a request line could
    // hold a million.
    private const int MaxParameters = 16;

    /// <summary>
    /// The group prefix that precedes <see cref="Path"/>, such as <c>/groups/locks</c>; empty if the request specifies no
    /// group.
    /// </summary>
    public string Group { get; private init; } = string.Empty;

    /// <summary>
    /// The encoded key after <c>/kv/</c> or <c>/kv?key=</c>, or null if there is none. The query parameter also supports keys
    /// that a path cannot carry: Kestrel rejects a zero byte, and clients normalize <c>/../</c>.
    /// </summary>
    public string? Key
    {
        get
        {
            if (Path.StartsWith(KeyPathPrefix, StringComparison.Ordinal))
            {
                return Path[KeyPathPrefix.Length..];
            }

            if (Path == "/kv")
            {
                return Parameters.FirstOrDefault(static parameter => parameter.Key == KeyParameter).Value;
            }

            return null;
        }
    }

    /// <summary>Parses a raw request target.</summary>
    /// <exception cref="RequestRefusedException">The target has too many parameters.</exception>
    public static RequestTarget Parse(string rawTarget)
    {
        // A proxy may send an absolute URL.
        var start = 0;
        if (!rawTarget.StartsWith('/'))
        {
            var scheme = rawTarget.IndexOf("://", StringComparison.Ordinal);
            start = scheme < 0 ? 0 : Math.Max(0, rawTarget.IndexOf('/', scheme + 3));
        }

        var queryStart = rawTarget.IndexOf('?', start);
        var (group, path) = Split(queryStart < 0 ? rawTarget[start..] : rawTarget[start..queryStart]);
        if (queryStart < 0)
        {
            return new RequestTarget(path, []) { Group = group };
        }

        var parameters = ImmutableArray.CreateBuilder<KeyValuePair<string, string>>();
        var query = rawTarget.AsSpan(queryStart + 1);
        foreach (var range in query.Split('&'))
        {
            var part = query[range];
            if (part.IsEmpty)
            {
                continue;
            }

            if (parameters.Count == MaxParameters)
            {
                throw new RequestRefusedException(
                    StatusCodes.Status400BadRequest, $"the request has more than {MaxParameters} parameters");
            }

            var equals = part.IndexOf('=');
            parameters.Add(equals < 0
                ? new(part.ToString(), string.Empty)
                : new(part[..equals].ToString(), part[(equals + 1)..].ToString().Replace('+', ' ')));
        }

        return new RequestTarget(path, parameters.ToImmutable()) { Group = group };
    }

    private static (string Group, string Path) Split(string path)
    {
        var end = path.StartsWith(GroupPrefix, StringComparison.Ordinal) ? path.IndexOf('/', GroupPrefix.Length) : -1;
        return end < 0 ? (string.Empty, path) : (path[..end], path[end..]);
    }

    /// <summary>
    /// Rejects unknown and duplicate query parameters. A misspelled <c>expect</c> would otherwise turn a compare-and-set into
    /// an unconditional write.
    /// </summary>
    public void AllowOnly(params ReadOnlySpan<string> names)
    {
        for (var i = 0; i < Parameters.Length; i++)
        {
            var name = Parameters[i].Key;
            if (!names.Contains(name) && !(name == KeyParameter && Path == "/kv"))
            {
                var allowed = names.IsEmpty ? "none" : string.Join(", ", names.ToArray());
                throw new RequestRefusedException(
                    StatusCodes.Status400BadRequest,
                    $"the parameter '{Truncate(name)}' is unknown for this endpoint; allowed: {allowed}");
            }

            for (var j = 0; j < i; j++)
            {
                if (Parameters[j].Key == name)
                {
                    throw new RequestRefusedException(StatusCodes.Status400BadRequest, $"the parameter '{name}' is given twice");
                }
            }
        }
    }

    /// <summary>Returns a parameter's encoded value, or null if it is missing.</summary>
    public string? Parameter(string name) => Parameters.FirstOrDefault(parameter => parameter.Key == name).Value;

    public static string Truncate(string text) => text.Length <= 80 ? text : text[..80] + "…";
}
