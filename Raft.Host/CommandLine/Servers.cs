using System.Collections.Immutable;
using System.CommandLine;
using System.Text.Json;

namespace Raft.Host.CommandLine;

/// <summary>Servers of a group. Each request goes to the first one that can be reached.</summary>
/// <param name="urls">The servers.</param>
/// <param name="patience">How long to wait for the beginning of an answer; null: without end.</param>
internal sealed class Servers(ImmutableArray<Uri> urls, TimeSpan? patience = null) : IDisposable
{
    private readonly HttpClient _client = ServerClient.Create(patience ?? Timeout.InfiniteTimeSpan);

    /// <summary>The first server that answers.</summary>
    /// <exception cref="HttpRequestException">None does.</exception>
    public async Task<Uri> ReachableAsync()
    {
        using var answer = await SendAsync(HttpMethod.Get, "health/live");
        return new Uri(answer.RequestMessage!.RequestUri!, "..");
    }

    /// <summary>Sends a request. One that changes something goes to another server only if it was not sent.</summary>
    /// <exception cref="HttpRequestException">No server could be reached; the message names each.</exception>
    public async Task<HttpResponseMessage> SendAsync(
        HttpMethod method, string path, byte[]? body = null, CancellationToken cancellation = default)
    {
        var reasons = new List<string>();
        foreach (var url in urls)
        {
            try
            {
                using var request = new HttpRequestMessage(method, Locate(url, path));
                request.Content = body is null ? null : new ByteArrayContent(body);
                return await _client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, cancellation);
            }
            catch (HttpRequestException failure)
                when (method == HttpMethod.Get || failure.HttpRequestError is HttpRequestError.ConnectionError
                    or HttpRequestError.NameResolutionError or HttpRequestError.SecureConnectionError)
            {
                reasons.Add($"{url} does not answer: {failure.GetBaseException().Message}");
            }
            catch (TaskCanceledException late) when (late.InnerException is TimeoutException)
            {
                throw new HttpRequestException($"{url} does not answer within {_client.Timeout.TotalSeconds:0} s", late);
            }
        }

        throw new HttpRequestException(string.Join("; ", reasons));
    }

    /// <summary>Sends a request, and prints what is answered; an error goes to standard error.</summary>
    /// <param name="parsed">Has the writers.</param>
    /// <param name="method">The method.</param>
    /// <param name="path">The path with its parameters.</param>
    /// <param name="show">Prints a success; null: as it is.</param>
    /// <param name="body">The body.</param>
    /// <param name="cancellation">Ends the waiting.</param>
    public async Task<int> ShowAsync(
        ParseResult parsed,
        HttpMethod method,
        string path,
        Action<JsonElement>? show = null,
        byte[]? body = null,
        CancellationToken cancellation = default)
    {
        using var answer = await SendAsync(method, path, body, cancellation);
        var text = await answer.Content.ReadAsStringAsync(cancellation);
        var (output, error) = (parsed.Output(), parsed.Error());
        if (!answer.IsSuccessStatusCode)
        {
            await error.WriteAsync(text);
            return ExitCode.Failure;
        }

        if (show is null)
        {
            await output.WriteAsync(text);
        }
        else
        {
            using var json = JsonDocument.Parse(text);
            show(json.RootElement);
        }

        return ExitCode.Success;
    }

    public void Dispose() => _client.Dispose();

    /// <summary>
    /// A path with a leading slash is the process's and no group's. It stays below an application's prefix: the same path at the
    /// root may be the application's own.
    /// </summary>
    private static Uri Locate(Uri url, string path) =>
        new(url, !path.StartsWith('/') ? path : (url.Segments is [.., "groups/", _] ? "../.." : ".") + path);
}
