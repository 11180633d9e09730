using System.Net;
using System.Net.Http.Headers;
using System.Net.Security;
using System.Security.Cryptography;
using System.Security.Cryptography.X509Certificates;
using Raft.Actors.Transport.Identity;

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
    private const string CertificateVariable = "Raft__Tls__Certificate";
    private const string PasswordVariable = "Raft__Tls__Password";

    /// <summary>Creates an HTTP client.</summary>
    /// <param name="timeout">The request timeout.</param>
    /// <param name="environment">Looks up an environment variable; null to use this process's environment.</param>
    /// <exception cref="HttpRequestException">A certificate file is unusable; the message names its variable.</exception>
    public static HttpClient Create(TimeSpan timeout, Func<string, string?>? environment = null)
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

        var handler = new SocketsHttpHandler { SslOptions = tls, Proxy = new ExceptLoopback(HttpClient.DefaultProxy) };
        var client = new HttpClient(new RaftResponseGuard(handler)) { Timeout = timeout };
        if (Variable(TokenVariable) is { } token)
        {
            client.DefaultRequestHeaders.Authorization = new AuthenticationHeaderValue("Bearer", token);
        }

        return client;

        string? Variable(string name) => environment(name) is { Length: > 0 } value ? value : null;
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
            && sender is SslStream { TargetHostName: "localhost" or "127.0.0.1" or "::1" }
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
            if (type != "text/html" && (type is not null || response.IsSuccessStatusCode))
            {
                return response;
            }

            using (response)
            {
                throw new HttpRequestException(
                    $"{request.RequestUri} returned {(int)response.StatusCode} with "
                    + $"{(type is null ? "no content" : "a web page")}, which is not a response of the Raft endpoints; an "
                    + "application's URL must include the MapRaft prefix, such as /raft",
                    inner: null,
                    response.StatusCode);
            }
        }
    }
}
