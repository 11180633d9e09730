using System.Globalization;
using System.Net;
using System.Net.Http.Headers;
using System.Net.ServerSentEvents;
using System.Net.Sockets;
using System.Text;
using System.Text.Json;

namespace Raft.Tests.Processes;

/// <summary>The outcome of a write or read, as far as the client knows it.</summary>
internal enum KnownOutcome
{
    Done,
    NotDone,
    Unknown,
}

/// <summary>A host's response to a request. <paramref name="Status"/> is 0 if there was no response.</summary>
internal sealed record HostResponse(int Status, KnownOutcome Outcome, long Index, string Text);

/// <summary>The status that a host reports for itself.</summary>
internal sealed record HostStatus(
    string ServerId, string Role, long Term, string? Leader, long CommitIndex, long LastApplied, long LastLogIndex);

/// <summary>The keys in a replica's state with their versions, and the replica's applied index.</summary>
internal sealed record HostListing(SortedDictionary<string, long> Keys, long AppliedIndex);

/// <summary>An HTTP client for one host. It reports each outcome exactly as the host states it.</summary>
internal sealed class HostClient : IDisposable
{
    private readonly HttpClient _http;

    public HostClient(string id, Uri address, NetworkNamespace? networkNamespace, TimeSpan timeout)
    {
        Id = id;
        var handler = new SocketsHttpHandler
        {
            PooledConnectionIdleTimeout = TimeSpan.FromSeconds(5),
            ConnectTimeout = TimeSpan.FromSeconds(2),
        };
        if (networkNamespace is not null)
        {
            handler.ConnectCallback = async (context, cancellationToken) =>
            {
                var socket = networkNamespace.CreateSocket();
                try
                {
                    await socket.ConnectAsync(
                        IPEndPoint.Parse($"{context.DnsEndPoint.Host}:{context.DnsEndPoint.Port}"), cancellationToken);
                    return new NetworkStream(socket, ownsSocket: true);
                }
                catch
                {
                    socket.Dispose();
                    throw;
                }
            };
        }

        _http = new HttpClient(handler) { BaseAddress = address, Timeout = timeout };
    }

    public string Id { get; }

    /// <summary>
    /// Writes a key. If a version is given, the write succeeds only if the key has that version; 0 requires that the key does
    /// not exist.
    /// </summary>
    public Task<HostResponse> PutAsync(
        string key, string value, long? version = null, (long Id, long Sequence)? session = null) => WriteAsync(() =>
    {
        var request = new HttpRequestMessage(HttpMethod.Put, "/kv/" + key) { Content = new StringContent(value) };
        if (session is var (id, sequence))
        {
            request.Headers.Add("X-Raft-Session", id.ToString(CultureInfo.InvariantCulture));
            request.Headers.Add("X-Raft-Sequence", sequence.ToString(CultureInfo.InvariantCulture));
        }

        if (version == 0)
        {
            request.Headers.IfNoneMatch.Add(EntityTagHeaderValue.Any);
        }
        else if (version is { } expected)
        {
            request.Headers.IfMatch.Add(new EntityTagHeaderValue($"\"{expected}\""));
        }

        return request;
    });

    /// <summary>
    /// Reads a key. The response's index is the key's version, or 0 if the key does not exist. The outcome is Done for 200
    /// and 404.
    /// </summary>
    public async Task<HostResponse> GetAsync(string key, string? consistency = null)
    {
        try
        {
            var query = consistency is null ? null : $"?consistency={consistency}";
            using var response = await _http.GetAsync($"/kv/{key}{query}");
            var text = await response.Content.ReadAsStringAsync();
            return response.StatusCode is HttpStatusCode.OK or HttpStatusCode.NotFound
                ? new HostResponse((int)response.StatusCode, KnownOutcome.Done, IndexOf(response), text)
                : new HostResponse((int)response.StatusCode, KnownOutcome.NotDone, 0, text);
        }
        catch (Exception failure)
            when (failure is HttpRequestException or TaskCanceledException or IOException or SocketException)
        {
            return new HostResponse(0, KnownOutcome.NotDone, 0, failure.Message);
        }
    }

    /// <summary>Streams the writes from a revision until the stream ends, and returns the status; 0 if it broke.</summary>
    public async Task<int> WatchAsync(long from, Action<JsonElement> onPut, CancellationToken cancellation)
    {
        try
        {
            var target = FormattableString.Invariant($"/watch?from={from}");
            using var response = await _http.GetAsync(target, HttpCompletionOption.ResponseHeadersRead, cancellation);
            await using var stream = await response.Content.ReadAsStreamAsync(cancellation);
            await foreach (var item in SseParser.Create(stream).EnumerateAsync(cancellation))
            {
                if (item.EventType == "put")
                {
                    using var document = JsonDocument.Parse(item.Data);
                    onPut(document.RootElement);
                }
            }

            return (int)response.StatusCode;
        }
        catch (Exception failure)
            when (failure is HttpRequestException or OperationCanceledException or IOException or SocketException)
        {
            return 0;
        }
    }

    /// <summary>
    /// Lists all keys with a prefix. If the state changes meanwhile, the pages may be inconsistent with each other.
    /// </summary>
    public async Task<HostListing> ListAsync(string prefix = "")
    {
        var keys = new SortedDictionary<string, long>(StringComparer.Ordinal);
        var after = string.Empty;
        while (true)
        {
            using var response = await _http.GetAsync($"/kv?consistency=stale&limit=1000&prefix={prefix}&after={after}");
            var text = await response.Content.ReadAsStringAsync();
            if (response.StatusCode != HttpStatusCode.OK)
            {
                throw new HttpRequestException($"{Id} responded with {(int)response.StatusCode}: {text}");
            }

            using var document = JsonDocument.Parse(text);
            foreach (var entry in document.RootElement.GetProperty("keys").EnumerateArray())
            {
                after = entry.GetProperty("key").GetString()!;
                keys.Add(after, entry.GetProperty("version").GetInt64());
            }

            if (!document.RootElement.GetProperty("truncated").GetBoolean())
            {
                return new HostListing(keys, IndexOf(response, "X-Raft-Applied-Revision"));
            }
        }
    }

    /// <summary>Returns the host's status, or <see langword="null"/> if it has none or does not respond.</summary>
    public async Task<HostStatus?> StatusAsync()
    {
        var response = await GetPathAsync("/status");
        if (response.Status != 200)
        {
            return null;
        }

        using var document = JsonDocument.Parse(response.Text);
        var root = document.RootElement;
        return new HostStatus(
            root.GetProperty("serverId").GetString()!,
            root.GetProperty("role").GetString()!,
            root.GetProperty("term").GetInt64(),
            root.TryGetProperty("leader", out var leader) ? leader.GetString() : null,
            root.GetProperty("commitIndex").GetInt64(),
            root.GetProperty("lastApplied").GetInt64(),
            root.GetProperty("lastLogIndex").GetInt64());
    }

    /// <summary>Sends an administrative request, and returns the response's status code and body.</summary>
    public async Task<HostResponse> AdministerAsync(HttpMethod method, string target)
    {
        try
        {
            using var request = new HttpRequestMessage(method, target);
            using var response = await _http.SendAsync(request);
            return new HostResponse((int)response.StatusCode, KnownOutcome.Done, 0, await response.Content.ReadAsStringAsync());
        }
        catch (Exception failure)
            when (failure is HttpRequestException or TaskCanceledException or IOException or SocketException)
        {
            return new HostResponse(0, KnownOutcome.Unknown, 0, failure.Message);
        }
    }

    /// <summary>Requests <c>/health/ready</c>.</summary>
    public Task<HostResponse> ReadyAsync() => GetPathAsync("/health/ready");

    public void Dispose() => _http.Dispose();

    private static long IndexOf(HttpResponseMessage response, string header = "X-Raft-Revision") =>
        response.Headers.TryGetValues(header, out var values) ? long.Parse(values.Single(), CultureInfo.InvariantCulture) : 0;

    public async Task<HostResponse> GetPathAsync(string path)
    {
        try
        {
            using var response = await _http.GetAsync(path);
            return new HostResponse((int)response.StatusCode, KnownOutcome.Done, 0, await response.Content.ReadAsStringAsync());
        }
        catch (Exception failure)
            when (failure is HttpRequestException or TaskCanceledException or IOException or SocketException)
        {
            return new HostResponse(0, KnownOutcome.NotDone, 0, failure.Message);
        }
    }

    private async Task<HostResponse> WriteAsync(Func<HttpRequestMessage> createRequest)
    {
        try
        {
            using var request = createRequest();
            using var response = await _http.SendAsync(request);
            var text = await response.Content.ReadAsStringAsync();
            using var document = JsonDocument.Parse(text);
            var outcome = document.RootElement.GetProperty("outcome").GetString() switch
            {
                "done" => KnownOutcome.Done,
                "notDone" => KnownOutcome.NotDone,
                "unknown" => KnownOutcome.Unknown,
                var other => throw new InvalidOperationException($"{Id} responded with the unexpected outcome '{other}'"),
            };
            return new HostResponse((int)response.StatusCode, outcome, IndexOf(response), text);
        }
        catch (HttpRequestException failure) when (failure.HttpRequestError == HttpRequestError.ConnectionError)
        {
            return new HostResponse(0, KnownOutcome.NotDone, 0, failure.Message);
        }
        catch (Exception failure)
            when (failure is HttpRequestException or TaskCanceledException or IOException or SocketException or JsonException)
        {
            // The request was interrupted, and may have reached the host.
            return new HostResponse(0, KnownOutcome.Unknown, 0, failure.Message);
        }
    }
}

/// <summary>Decodes UTF-8 bytes.</summary>
internal static class Utf8
{
    public static string Text(ReadOnlyMemory<byte> bytes) => Encoding.UTF8.GetString(bytes.Span);
}
