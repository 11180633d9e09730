using System.Text.Json;
using System.Text.Json.Nodes;
using Raft.AspNetCore.Requests;
using Raft.Tables.Formats;

namespace Raft.Commands;

/// <summary>Reads a response as the endpoint's record. <c>--json</c> prints the original, with a newer server's fields.</summary>
internal static class ResponseReader
{
    /// <summary>Returns the error of a failed request; null if it has succeeded.</summary>
    public static ErrorBody? FindError(this JsonObject response) =>
        response.ContainsKey("error") ? Parse<ErrorBody>(response) : null;

    /// <summary>Parses the body of a failed request. Returns null, or null fields, for a proxy's response.</summary>
    public static ErrorBody? ParseError(string body)
    {
        try
        {
            return JsonSerializer.Deserialize<ErrorBody>(body, DataFormat.Options);
        }
        catch (JsonException)
        {
            return null;
        }
    }

    /// <exception cref="HttpRequestException">The request has failed, or the response has another form.</exception>
    public static T Read<T>(this JsonObject response) =>
        response.FindError() is { } failure ? throw new HttpRequestException(failure.Error) : Parse<T>(response);

    private static T Parse<T>(JsonObject response)
    {
        try
        {
            return response.Deserialize<T>(DataFormat.Options)!;
        }
        catch (JsonException malformed)
        {
            throw new HttpRequestException(
                $"failed to read the response; use the raftctl of the servers' release: {malformed.Message}", malformed);
        }
    }
}
