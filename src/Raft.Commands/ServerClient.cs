using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Raft.Actors.Transport.Identity;
using Raft.AspNetCore.Keys;
using Raft.AspNetCore.Requests;

namespace Raft.Commands;

/// <summary>
/// Creates the HTTP client with which commands contact running servers. The trusted CA and the client certificate come from
/// the same environment variables that a server uses; the bearer token comes from
/// <see cref="TokenVariable"/>.
/// </summary>
internal static class ServerClient
{
    public const string TokenVariable = "RAFT_HTTP_TOKEN";
    public const string AuthorityVariable = "Raft__Tls__Authority";
    public const string AllowsHttpVariable = "RAFT_ALLOW_HTTP";
    private const string CertificateVariable = "Raft__Tls__Certificate";
    private const string PasswordVariable = "Raft__Tls__Password";

    private static readonly TimeSpan ConnectTimeout = TimeSpan.FromSeconds(20);

    /// <summary>Returns whether a value of <see cref="AllowsHttpVariable"/> turns it on.</summary>
    public static bool IsOn(string? value) => value?.Trim().ToUpperInvariant() is "TRUE" or "ON" or "1";

    /// <summary>Returns whether a request for a URL would cross the network unencrypted.</summary>
    public static bool IsExposed(Uri url) => url is { Scheme: "http", IsLoopback: false };

    /// <summary>Creates an HTTP client.</summary>
    /// <param name="timeout">The request timeout.</param>
    /// <param name="environment">Looks up an environment variable; null to use this process's environment.</param>
    /// <param name="expectsRaft">Whether only the Raft endpoints may report a success.</param>
    /// <exception cref="HttpRequestException">A certificate or the token is unusable; the message names it.</exception>
    public static HttpClient Create(TimeSpan timeout, Func<string, string?>? environment = null, bool expectsRaft = true)
    {
        environment ??= Environment.GetEnvironmentVariable;
        var tls = new SslClientAuthenticationOptions();
        if (Variable(AuthorityVariable) is { } authority)
        {
            tls.CertificateChainPolicy = new X509ChainPolicy
            {
                TrustMode = X509ChainTrustMode.CustomRootTrust,
                RevocationMode = X509RevocationMode.NoCheck,
            };
            Read(AuthorityVariable, authority, tls.CertificateChainPolicy.CustomTrustStore.ImportFromPemFile);
            tls.RemoteCertificateValidationCallback = IsAccepted;
        }

        if (Variable(CertificateVariable) is { } certificate)
        {
            Read(CertificateVariable, certificate, file => tls.ClientCertificates =
                [X509CertificateLoader.LoadPkcs12FromFile(file, Variable(PasswordVariable))]);
        }

        var token = Variable(TokenVariable);
        if (token is not null && token.AsSpan().ContainsAnyExceptInRange(' ', '~'))
        {
            throw new HttpRequestException(
                $"{TokenVariable} contains a line break or a character that is not printable ASCII; set it to the token alone");
        }

        var handler = new SocketsHttpHandler
        {
            SslOptions = tls,
            Proxy = new ExceptLoopback(HttpClient.DefaultProxy),
            ConnectTimeout = ConnectTimeout,
            AllowAutoRedirect = false,
        };
        var redirects = new LeaderRedirects(handler, allowsHttp: token is null || IsOn(Variable(AllowsHttpVariable)));
        var client = new HttpClient(expectsRaft ? new RaftResponseGuard(redirects) : redirects) { Timeout = timeout };
        client.DefaultRequestHeaders.Authorization = token is null ? null : new AuthenticationHeaderValue("Bearer", token);
        return client;

        string? Variable(string name) => environment(name)?.Trim() is { Length: > 0 } value ? value : null;
    }

    private static void Read(string variable, string file, Action<string> read)
    {
        try
        {
            read(file);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException or CryptographicException)
        {
            throw new HttpRequestException($"{variable} = '{file}': {exception.Message}", exception);
        }
    }

    // In a pod, or through kubectl port-forward, the server is at a loopback address that its certificate does not name. The
    // certificate must then identify a server, and the group's own authority must still have signed it.
    private static bool IsAccepted(object sender, X509Certificate? certificate, X509Chain? chain, SslPolicyErrors errors) =>
        errors == SslPolicyErrors.None
        || (errors == SslPolicyErrors.RemoteCertificateNameMismatch
            && sender is SslStream { TargetHostName: var host }
            && (host == "localhost" || (IPAddress.TryParse(host, out var address) && IPAddress.IsLoopback(address)))
            && certificate is X509Certificate2 presented
            && !CertificateIdentity.Of(presented, listed: []).Servers.IsEmpty);

    /// <summary>Keeps requests for loopback on this machine. .NET would send them, and their token, to HTTP_PROXY.</summary>
    private sealed class ExceptLoopback(IWebProxy proxy) : IWebProxy
    {
        public ICredentials? Credentials
        {
            get => proxy.Credentials;
            set => proxy.Credentials = value;
        }

        public Uri? GetProxy(Uri destination) => proxy.GetProxy(destination);

        public bool IsBypassed(Uri host) => host.IsLoopback || proxy.IsBypassed(host);
    }

    /// <summary>
    /// Follows a follower's redirect to its leader, and refuses any other. .NET would follow all, drop the token, and turn a POST
    /// into a GET at a 301 or 302.
    /// </summary>
    private sealed class LeaderRedirects(HttpMessageHandler inner, bool allowsHttp) : DelegatingHandler(inner)
    {
        // During an election, two servers may name each other. The last response then says which leader it knows.
        private const int MaxRedirects = 5;

        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            for (var redirects = 0; ; redirects++)
            {
                var response = await base.SendAsync(request, cancellationToken);
                if ((int)response.StatusCode / 100 != 3 || response.Headers.Location is not { } location
                    || redirects == MaxRedirects)
                {
                    return response;
                }

                using (response)
                {
                    var source = request.RequestUri!;
                    var target = new Uri(source, location);
                    var obstacle = await NamesLeaderAsync(response, cancellationToken)
                        ? FindExposure(source, target)
                        : "which is not a follower's redirect to its leader; give --url the scheme, host and MapRaft prefix at "
                            + "which the Raft endpoints respond themselves";
                    request.RequestUri = obstacle is null ? target : throw new HttpRequestException(
                        $"{source} redirects to {target}, {obstacle}", inner: null, response.StatusCode);
                }
            }
        }

        private static async Task<bool> NamesLeaderAsync(HttpResponseMessage response, CancellationToken cancellationToken) =>
            response.StatusCode == HttpStatusCode.TemporaryRedirect
            && response.Content.Headers.ContentType is { MediaType: "application/json" }
            && ResponseReader.ParseError(await response.Content.ReadAsStringAsync(cancellationToken)) is { Leader: not null };

        private string? FindExposure(Uri source, Uri target) => target.Scheme switch
        {
            "http" when source.Scheme == "https" => "which has no TLS; use https:// in the servers' host.http-addresses",
            _ when IsExposed(target) && !allowsHttp =>
                $"which would carry the token in {TokenVariable} in clear text; if you trust the network, pass --allow-http",
            _ => null,
        };
    }

    /// <summary>
    /// Rejects responses that come from the surrounding application rather than from the Raft endpoints. A login page or
    /// fallback page has status 200, so a command would otherwise report success although nothing was done.
    /// </summary>
    private sealed class RaftResponseGuard(HttpMessageHandler inner) : DelegatingHandler(inner)
    {
        protected override async Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            var response = await base.SendAsync(request, cancellationToken);
            var type = response.Content.Headers.ContentType?.MediaType;
            var isAccepted = response.IsSuccessStatusCode
                ? response.Headers.Contains(ErrorMiddleware.EndpointHeader)
                    || await IsFromPreviousReleaseAsync(request, response, cancellationToken)
                : type is not (null or "text/html");
            if (isAccepted)
            {
                return response;
            }

            using (response)
            {
                var remedy = response.StatusCode switch
                {
                    HttpStatusCode.RequestEntityTooLarge =>
                        "a proxy limits the size of requests, so raise its limit, or contact a server directly",
                    HttpStatusCode.RequestUriTooLong or HttpStatusCode.RequestHeaderFieldsTooLarge =>
                        "the key or cursor is too long for the web server, so raise its limit, or use a shorter prefix",
                    HttpStatusCode.BadGateway or HttpStatusCode.ServiceUnavailable or HttpStatusCode.GatewayTimeout =>
                        "a proxy got no response from the server, so check that server and the proxy's timeout",
                    _ => null,
                };

                // The query may hold a key.
                var problem = $"{request.RequestUri!.GetLeftPart(UriPartial.Path)} returned {(int)response.StatusCode} with "
                    + $"{(type == "text/html" ? "a web page" : type ?? "no content")}, which is not a response of the Raft "
                    + "endpoints";
                throw remedy is null
                    ? new UnknownEndpointException(problem, response.StatusCode)
                    : new HttpRequestException($"{problem}; {remedy}", inner: null, response.StatusCode);
            }
        }

        // COMPAT(0.4.0): its endpoints send no header of their own, so each kind of response is recognized by its form.
        private static async Task<bool> IsFromPreviousReleaseAsync(
            HttpRequestMessage request, HttpResponseMessage response, CancellationToken cancellationToken)
        {
            var type = response.Content.Headers.ContentType;
            var resource = request.Method == HttpMethod.Get ? request.RequestUri!.Segments[^1] : null;
            if (resource == "metrics")
            {
                return type is not null && type.Parameters.Any(static parameter => parameter.Name == "version");
            }

            return response.Headers.CacheControl is { NoStore: true } && type?.MediaType switch
            {
                "application/json" => await response.Content.ReadAsByteArrayAsync(cancellationToken)
                    is [(byte)'{', (byte)'\n' or (byte)'\r', .., (byte)'}', (byte)'\n'],
                "text/plain" => resource is "log" or "settings"
                    && await response.Content.ReadAsByteArrayAsync(cancellationToken) is [] or [.., (byte)'\n'],
                "text/event-stream" => resource == "watch",
                "application/octet-stream" => response.Headers.Contains(KeyHeaders.AppliedRevision)
                    || request.RequestUri!.Segments[^1] is "backup" or "export" or "restore",
                _ => false,
            };
        }
    }
}

/// <summary>The application around the Raft endpoints has responded, because no Raft endpoint has the request's path.</summary>
internal sealed class UnknownEndpointException(string problem, HttpStatusCode status)
    : HttpRequestException($"{problem}; an application's URL must include the MapRaft prefix, such as /raft", inner: null, status)
{
    public string Problem => problem;
}
