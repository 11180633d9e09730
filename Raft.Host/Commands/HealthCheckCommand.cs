using System.CommandLine;
using System.Net;
using Raft.Commands;
using Raft.Commands.Settings;
using Raft.Host.Settings;

namespace Raft.Host.Commands;

/// <summary>The <c>healthcheck</c> command: a readiness probe for container images that have no curl.</summary>
internal static class HealthCheckCommand
{
    private const string ReadyPath = "/health/ready";
    private static readonly TimeSpan ProbeTimeout = TimeSpan.FromSeconds(4);

    public static CliCommand Create(IReadOnlyDictionary<string, string> environment)
    {
        var server = new Argument<string?>("url")
        {
            Description = "The server's URL. Default: the server configured by the environment variables",
            Arity = ArgumentArity.ZeroOrOne,
        };
        return new CliCommand("healthcheck", "Exit with 0 if a server is ready, otherwise with 1") { server }
            .WithAction(
                parsed => RunAsync(parsed.GetValue(server) is { } text ? UrlOf(text) : null, environment, parsed.Error()));
    }

    private static Uri UrlOf(string text) => Uri.TryCreate(text, UriKind.Absolute, out var url) && url.Scheme is "http" or "https"
        ? url
        : throw new UsageException($"'{text}' is not a URL such as http://127.0.0.1:8080");

    private static async Task<int> RunAsync(Uri? url, IReadOnlyDictionary<string, string> environment, TextWriter error)
    {
        var target = Target(url, environment);
        try
        {
            // Skip certificate validation: the probe sends no secrets, and reaches the container's own server at an address
            // that the certificate need not cover.
            using var handler = new HttpClientHandler
            {
                UseProxy = false,
                ServerCertificateCustomValidationCallback = HttpClientHandler.DangerousAcceptAnyServerCertificateValidator,
            };
            using var client = new HttpClient(handler) { Timeout = ProbeTimeout };
            using var response = await client.GetAsync(target);
            if (response.IsSuccessStatusCode)
            {
                return ExitCode.Success;
            }

            var body = await response.Content.ReadAsStringAsync();
            await error.WriteLineAsync(OneLine.Of($"{target} returned {(int)response.StatusCode}: {body}"));
        }
        catch (Exception failure) when (failure is HttpRequestException or TaskCanceledException)
        {
            await error.WriteLineAsync(OneLine.Of($"{target} did not respond: {failure.GetBaseException().Message}"));
        }

        return ExitCode.Failure;
    }

    /// <summary>
    /// Returns the probe URL, adding the readiness path if needed. Without a URL, it targets the server that the same
    /// environment variables configure.
    /// </summary>
    internal static Uri Target(Uri? url, IReadOnlyDictionary<string, string> environment)
    {
        if (url is not null)
        {
            return url.AbsolutePath == "/" ? new Uri(url, ReadyPath) : url;
        }

        var listening = ServerConfiguration.Load(environment)["Host:HttpUrl"]?.Trim()
            ?? NodeConfiguration.Defaults().GetString("host.http-url");
        var endpoint = HttpEndpoint.TryParse(listening, out var configured)
            ? configured
            : new HttpEndpoint(null, 8080);
        var isWildcard = endpoint.Address is null
            || endpoint.Address.Equals(IPAddress.Any)
            || endpoint.Address.Equals(IPAddress.IPv6Any);
        var reachable = isWildcard ? endpoint with { Address = IPAddress.Loopback } : endpoint;
        return new Uri(new Uri(reachable.ToString()), ReadyPath);
    }
}
