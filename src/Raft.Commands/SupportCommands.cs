using System.CommandLine;
using System.IO.Compression;
using Raft.Actors.Storage.Files;
using Raft.AspNetCore.Contracts;

namespace Raft.Commands;

/// <summary>The diagnostic and repair commands: <c>log</c>, <c>settings</c>, <c>bundle</c> and <c>entry</c>.</summary>
internal static class SupportCommands
{
    // The number of status requests used to detect a load balancer. One that picks among three servers at random goes
    // undetected once in 2,187 times.
    private const int IdentityProbes = 8;

    private static readonly TimeSpan BundleTimeout = TimeSpan.FromSeconds(15);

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
        var variables = options.VariablesOf(parsed);
        var collected = await Task.WhenAll(urls.Select(url => CollectAsync(url, variables, cancellationToken)));
        if (!collected.SelectMany(static parts => parts).Any(static part => part.IsCollected))
        {
            throw new HttpRequestException($"no server has supplied a part of the bundle: {OneLine.Of(collected[0][0].Text)}");
        }

        await using var written = PrivateFiles.CreateStandalone(file);
        await using var bundle = new ZipArchive(written, ZipArchiveMode.Create);
        foreach (var (url, texts) in urls.Zip(collected))
        {
            foreach (var ((name, _), (content, _)) in Parts.Zip(texts))
            {
                await using var part = await bundle.CreateEntry($"{url.Host}-{url.Port}/{name}").OpenAsync(cancellationToken);
                await using var text = new StreamWriter(part);
                await text.WriteAsync(content);
            }
        }

        await parsed.Output().WriteLineAsync($"{file}: {urls.Length} servers");
        return ExitCode.Success;
    }

    /// <summary>Returns a server's parts. All requests overlap, so that silent servers cost one timeout.</summary>
    private static async Task<(string Text, bool IsCollected)[]> CollectAsync(
        Uri url, Func<string, string?> variables, CancellationToken cancellationToken)
    {
        using var probed = new FailoverHttpClient([url], BundleTimeout, variables);
        using var server = new FailoverHttpClient([url], BundleTimeout, variables);
        var parts = Task.WhenAll(Parts.Select(part => ReadPartAsync(server, part.Path, cancellationToken)));
        await Task.WhenAll(RequireSingleServerAsync(probed, url, cancellationToken), parts);
        return await parts;
    }

    private static async Task<(string Text, bool IsCollected)> ReadPartAsync(
        FailoverHttpClient server, string path, CancellationToken cancellationToken)
    {
        try
        {
            using var response = await server.SendAsync(HttpMethod.Get, path, cancellationToken: cancellationToken);
            return (await response.Content.ReadAsStringAsync(cancellationToken), response.IsSuccessStatusCode);
        }
        catch (HttpRequestException exception)
        {
            // Record the failure, because an unreachable server is relevant to the bug report.
            return (exception.Message + Environment.NewLine, false);
        }
    }

    /// <summary>
    /// Rejects the URL of a load balancer, because the bundle would attribute the logs and settings of several servers to
    /// one.
    /// </summary>
    private static async Task RequireSingleServerAsync(FailoverHttpClient server, Uri url, CancellationToken cancellationToken)
    {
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
            return (await server.GetAsync<StatusView>("status", cancellationToken)).ServerId;
        }
        catch (HttpRequestException)
        {
            // The bundle requests the status again later, and records the failure then.
            return null;
        }
    }
}
