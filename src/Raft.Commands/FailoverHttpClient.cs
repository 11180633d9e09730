using System.Collections.Immutable;
using System.CommandLine;
using System.Diagnostics;
using System.Net;
using System.Text.Json;
using System.Text.Json.Nodes;
using Raft.Tables.Formats;

namespace Raft.Commands;

/// <summary>An HTTP client for a list of servers. Each request goes to the first server that responds.</summary>
/// <param name="urls">The servers' URLs.</param>
/// <param name="timeout">The timeout for receiving the response headers; null for no timeout.</param>
/// <param name="environment">Looks up the variables of <see cref="ServerClient"/>; null for this process's environment.</param>
internal sealed class FailoverHttpClient(
    ImmutableArray<Uri> urls, TimeSpan? timeout = null, Func<string, string?>? environment = null) : IDisposable
{
    /// <summary>The request that shows whether a server responds. It needs no role, and any status will do.</summary>
    public const string ProbePath = "health/live";

    private const string GroupsPath = "/groups";

    private readonly HttpClient _client = ServerClient.Create(timeout ?? Timeout.InfiniteTimeSpan, environment);
    private volatile Uri? _lastResponder;

    // A command with many requests waits for a silent server only once.
    private Uri[] Candidates => [.. urls.OrderBy(url => url != _lastResponder)];

    /// <summary>Returns the URL of the first server that responds.</summary>
    /// <exception cref="HttpRequestException">No server responded.</exception>
    public Task<Uri> FindReachableAsync() => FindReachableAsync(CancellationToken.None);

    /// <summary>
    /// Sends a request. A GET is hedged. Any other request must not take effect twice, so it goes to one server, which has just
    /// responded to a probe.
    /// </summary>
    /// <exception cref="HttpRequestException">No server could be reached; the message lists each failure.</exception>
    public async Task<HttpResponseMessage> SendAsync(
        HttpMethod method, string path, byte[]? body = null, CancellationToken cancellationToken = default)
    {
        if (method == HttpMethod.Get)
        {
            return await Hedging.FirstAsync(
                Candidates, Hedging.Delay, (url, token) => SendToAsync(url, method, path, body, token), cancellationToken);
        }

        var server = urls is [var only] ? only : await FindReachableAsync(cancellationToken);
        return await SendToAsync(server, method, path, body, cancellationToken);
    }

    /// <summary>Sends a request, and returns its JSON response. A failure has the property <c>error</c>.</summary>
    /// <exception cref="HttpRequestException">No server could be reached, or the response is not JSON.</exception>
    public Task<JsonObject> SendJsonAsync(HttpMethod method, string path, CancellationToken cancellationToken) =>
        SendJsonAsync(method, path, content: null, cancellationToken);

    public async Task<JsonObject> SendJsonAsync(
        HttpMethod method, string path, byte[]? content, CancellationToken cancellationToken)
    {
        using var response = await SendAsync(method, path, content, cancellationToken);
        return await ReadJsonAsync(response, cancellationToken);
    }

    /// <summary>Reads a JSON response. A failure has the property <c>error</c>.</summary>
    /// <exception cref="HttpRequestException">The response is not JSON.</exception>
    public static async Task<JsonObject> ReadJsonAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        var text = await response.Content.ReadAsStringAsync(cancellationToken);
        var body = response.Content.Headers.ContentType?.MediaType == "application/json"
            ? JsonNode.Parse(text, documentOptions: new() { MaxDepth = DataFormat.Options.MaxDepth }) as JsonObject
            : null;
        return body is not null && (response.IsSuccessStatusCode || body["error"] is not null)
            ? body
            : throw new HttpRequestException(
                $"{response.RequestMessage?.RequestUri?.GetLeftPart(UriPartial.Path)} returned "
                + $"{(int)response.StatusCode}, but not as the Raft endpoints do, so check --url: {text}");
    }

    /// <exception cref="HttpRequestException">The request failed.</exception>
    public async Task<JsonObject> GetJsonAsync(string path, CancellationToken cancellationToken)
    {
        var body = await SendJsonAsync(HttpMethod.Get, path, cancellationToken);
        return body.FindError() is { } failure ? throw new HttpRequestException(failure.Error) : body;
    }

    /// <inheritdoc cref="GetJsonAsync" />
    public async Task<T> GetAsync<T>(string path, CancellationToken cancellationToken) =>
        (await GetJsonAsync(path, cancellationToken)).Read<T>();

    /// <summary>Sends a request and prints the response. An error response goes to standard error.</summary>
    /// <param name="parsed">The parsed command line, which provides the output writers.</param>
    /// <param name="method">The HTTP method.</param>
    /// <param name="path">The path and query string.</param>
    /// <param name="body">The request body.</param>
    /// <param name="cancellationToken">Cancels the request.</param>
    public async Task<int> SendAndPrintAsync(
        ParseResult parsed, HttpMethod method, string path, byte[]? body = null, CancellationToken cancellationToken = default)
    {
        using var response = await SendAsync(method, path, body, cancellationToken);
        var text = await response.Content.ReadAsStringAsync(cancellationToken);
        if (!response.IsSuccessStatusCode)
        {
            await parsed.Error().WriteAsync(text);
            return response.StatusCode == HttpStatusCode.Conflict && ResponseReader.ParseError(text) is { Redundant: true }
                ? ExitCode.Success
                : ExitCode.Failure;
        }

        await parsed.Output().WriteAsync(text);
        return ExitCode.Success;
    }

    /// <summary>Sets a header of all later requests, or removes it for null.</summary>
    public void SetHeader(string name, string? value)
    {
        _client.DefaultRequestHeaders.Remove(name);
        if (value is not null)
        {
            _client.DefaultRequestHeaders.Add(name, value);
        }
    }

    public void Dispose() => _client.Dispose();

    private Task<Uri> FindReachableAsync(CancellationToken cancellationToken) => Hedging.FirstAsync(
        Candidates,
        Hedging.Delay,
        async (url, token) =>
        {
            using var response = await SendToAsync(url, HttpMethod.Get, ProbePath, body: null, token);
            return url;
        },
        cancellationToken);

    private async Task<HttpResponseMessage> SendToAsync(
        Uri url, HttpMethod method, string path, byte[]? body, CancellationToken cancellationToken)
    {
        var startedAt = Stopwatch.GetTimestamp();
        try
        {
            using var request = new HttpRequestMessage(method, Resolve(url, path));
            request.Content = body is null ? null : new ByteArrayContent(body);
            var response = await _client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellationToken);
            _lastResponder = url;
            return response;
        }
        catch (UnknownEndpointException unknown) when (path is not (ProbePath or GroupsPath))
        {
            throw !await HasRaftEndpointsAsync(url, cancellationToken) ? unknown : new HttpRequestException(
                $"{unknown.Problem}. The URL is right, but that process does not serve this request: it runs an earlier release, "
                + "or the command is only for Raft.Host",
                unknown,
                unknown.StatusCode);
        }
        catch (HttpRequestException failure) when (failure.StatusCode is null)
        {
            var isUnsent = failure.HttpRequestError is HttpRequestError.ConnectionError
                or HttpRequestError.NameResolutionError or HttpRequestError.SecureConnectionError;
            var hint = failure.HttpRequestError == HttpRequestError.SecureConnectionError
                ? $" (if its certificate is from your own CA, set {ServerClient.AuthorityVariable} to that CA's authority.pem)"
                : null;
            throw NoResponse($": {failure.GetBaseException().Message.TrimEnd('.')}{hint}", isUnsent, failure);
        }
        catch (OperationCanceledException timedOut) when (!cancellationToken.IsCancellationRequested)
        {
            throw NoResponse($" within {Stopwatch.GetElapsedTime(startedAt).TotalSeconds:0} s", isUnsent: false, timedOut);
        }

        // A download starts again if the inner exception is that of a broken connection.
        HttpRequestException NoResponse(string reason, bool isUnsent, Exception cause) => isUnsent switch
        {
            _ when method == HttpMethod.Get => new($"{url} did not respond{reason}", cause),
            true => new($"{url} did not respond{reason}. {Hedging.Remedy}", cause),
            false => new($"{url} did not respond{reason}. The request may have taken effect", cause.InnerException),
        };
    }

    private async Task<bool> HasRaftEndpointsAsync(Uri url, CancellationToken cancellationToken)
    {
        try
        {
            using var response = await SendToAsync(url, HttpMethod.Get, GroupsPath, body: null, cancellationToken);
            var body = await ReadJsonAsync(response, cancellationToken);
            return body["groups"] is not null || body["outcome"] is not null;
        }
        catch (Exception failure) when (failure is HttpRequestException or JsonException)
        {
            return false;
        }
    }

    /// <summary>Returns the group that a base URL addresses; null if it addresses the process.</summary>
    public static string? GroupOf(Uri url) => url.Segments is [.., "groups/", var group] ? group.TrimEnd('/') : null;

    /// <summary>
    /// Resolves a path against a base URL. A path with a leading slash addresses the process rather than a group. The result
    /// stays under the prefix at which the Raft endpoints are mapped, because the same path at the root may belong to the
    /// hosting application.
    /// </summary>
    public static Uri Resolve(Uri url, string path) =>
        new(url, !path.StartsWith('/') ? path : (GroupOf(url) is null ? "." : "../..") + path);
}
