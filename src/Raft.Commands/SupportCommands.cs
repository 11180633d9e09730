using System.CommandLine;
using System.IO.Compression;
using System.Text.Json.Nodes;
using Raft.Actors.Storage.Files;

namespace Raft.Commands;

/// <summary>The diagnostic and repair commands: <c>log</c>, <c>settings</c>, <c>bundle</c> and <c>entry</c>.</summary>
internal static class SupportCommands
{
    // The number of status requests used to detect a load balancer. One that picks among three servers at random goes
    // undetected once in 2,187 times.
    private const int IdentityProbes = 8;

    private static readonly (string Name, string Path)[] Parts =
    [
        ("status.json", "status"), ("members.json", "members"), ("health.json", "health"), ("history.json", "dashboard"),
        ("metrics.txt", "/metrics"), ("log.txt", "/log"), ("settings.txt", "/settings"),
    ];

    public static IEnumerable<CliCommand> Create(ServerOptions options)
    {
        var level = new Option<string?>("--level") { Description = "Set the minimum log level" };
        level.AcceptOnlyFromAmong("debug", "info", "warning", "error");
        yield return options.WithRequest(
            new("log", "Print the last lines of a server's log, or set its level") { level }, parsed =>
                parsed.GetValue(level) is { } newLevel ? (HttpMethod.Put, $"/log?level={newLevel}") : (HttpMethod.Get, "/log"));
        yield return options.WithRequest(
            new("settings", "Print a server's settings, with secrets hidden"), static _ =>
                (HttpMethod.Get, "/settings"));

        var file = new Argument<string>("file") { Description = "A new zip file" };
        var bundle = new CliCommand(
            "bundle", "Collect the status, log, settings and metrics of each --url in a zip file for a bug report; excludes "
                + "keys and values")
        {
            file,
        };
        bundle.SetAction(
            (parsed, cancellationToken) => BundleAsync(options, parsed, parsed.GetRequiredValue(file), cancellationToken));
        yield return bundle;
    }

    private static async Task<int> BundleAsync(
        ServerOptions options, ParseResult parsed, string file, CancellationToken cancellationToken)
    {
        var urls = options.UrlsOf(parsed);
        foreach (var url in urls)
        {
            await RequireSingleServerAsync(url, cancellationToken);
        }

        await using var written = PrivateFiles.CreateStandalone(file);
        await using var bundle = new ZipArchive(written, ZipArchiveMode.Create);
        foreach (var url in urls)
        {
            using var server = new FailoverHttpClient([url]);
            foreach (var (name, path) in Parts)
            {
                await using var part = await bundle.CreateEntry($"{url.Host}-{url.Port}/{name}").OpenAsync(cancellationToken);
                await using var text = new StreamWriter(part);
                try
                {
                    using var response = await server.SendAsync(HttpMethod.Get, path, cancellationToken: cancellationToken);
                    await text.WriteAsync(await response.Content.ReadAsStringAsync(cancellationToken));
                }
                catch (HttpRequestException exception)
                {
                    // Record the failure, because an unreachable server is relevant to the bug report.
                    await text.WriteLineAsync(exception.Message);
                }
            }
        }

        await parsed.Output().WriteLineAsync($"{file}: {urls.Length} servers");
        return ExitCode.Success;
    }

    /// <summary>
    /// Rejects the URL of a load balancer, because the bundle would attribute the logs and settings of several servers to
    /// one.
    /// </summary>
    private static async Task RequireSingleServerAsync(Uri url, CancellationToken cancellationToken)
    {
        using var server = new FailoverHttpClient([url]);
        var ids = new SortedSet<string>(StringComparer.Ordinal);
        for (var probe = 0; probe < IdentityProbes && await ServerIdAsync(server, cancellationToken) is { } id; probe++)
        {
            ids.Add(id);
        }

        if (ids.Count > 1)
        {
            throw new HttpRequestException(
                $"{url} is a load balancer for the servers {string.Join(", ", ids)}, so the bundle would mix their logs and "
                + "settings; give each server's own address to --url");
        }
    }

    /// <summary>Returns the id of the server that responds, or null if it reports no status.</summary>
    private static async Task<string?> ServerIdAsync(FailoverHttpClient server, CancellationToken cancellationToken)
    {
        try
        {
            using var response = await server.SendAsync(HttpMethod.Get, "status", cancellationToken: cancellationToken);
            return response is { IsSuccessStatusCode: true, Content.Headers.ContentType.MediaType: "application/json" }
                ? (string?)JsonNode.Parse(await response.Content.ReadAsStringAsync(cancellationToken))?["serverId"]
                : null;
        }
        catch (HttpRequestException)
        {
            // The bundle requests the status again later, and records the failure then.
            return null;
        }
    }
}
