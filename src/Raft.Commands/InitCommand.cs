using System.CommandLine;
using System.Net;
using System.Text.Json.Nodes;
using Raft.AspNetCore.Contracts;

namespace Raft.Commands;

/// <summary>The command <c>init</c>, which lets a new cluster serve with an empty state.</summary>
internal static class InitCommand
{
    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMinutes(2);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(1);

    public static CliCommand Create(ServerOptions options)
    {
        var force = new Option<bool>("--force") { Description = "Accept a temporary directory, or a shared database" };
        var ignoreArchive = new Option<bool>("--ignore-archive")
        {
            Description = "Start empty although the store has an earlier cluster's log archive, or cannot be listed",
        };
        var wait = new Option<uint>("--wait") { Description = "How many seconds to wait for servers that are still starting" };
        var init = new CliCommand("init", "Let a new cluster serve with an empty state") { force, ignoreArchive, wait };
        init.SetAction(async (parsed, cancellationToken) =>
        {
            var urls = options.UrlsOf(parsed);
            var path = "/init" + BackupCommands.Query(
                BackupCommands.TargetsOf(urls, []),
                ("force", parsed.GetValue(force) ? "true" : null),
                ("ignore-archive", parsed.GetValue(ignoreArchive) ? "true" : null));
            using var servers = options.ServersOf(parsed, RequestTimeout);
            var response = await SendAsync(servers, path, TimeSpan.FromSeconds(parsed.GetValue(wait)), cancellationToken);
            if (response.FindError() is { } failure)
            {
                await parsed.Error().WriteLineAsync(OneLine.Of(failure.Error));
                return ExitCode.Failure;
            }

            var lines = response.Read<InitResult>().Initialized.Select(static group => $"{group}: initialized")
                .DefaultIfEmpty("no group was waiting");
            await parsed.Output().WriteLineAsync(
                parsed.GetValue(options.AsJson) ? response.ToString() : string.Join(Environment.NewLine, lines));
            return ExitCode.Success;
        });
        return init;
    }

    private static async Task<JsonObject> SendAsync(
        FailoverHttpClient servers, string path, TimeSpan wait, CancellationToken cancellationToken)
    {
        var time = TimeProvider.System;
        for (var startedAt = time.GetTimestamp(); ; await Task.Delay(RetryDelay, time, cancellationToken))
        {
            try
            {
                using var response = await servers.SendAsync(HttpMethod.Post, path, body: null, cancellationToken);
                if (response.StatusCode is not (HttpStatusCode.ServiceUnavailable or HttpStatusCode.GatewayTimeout)
                    || time.GetElapsedTime(startedAt) >= wait)
                {
                    return await FailoverHttpClient.ReadJsonAsync(response, cancellationToken);
                }
            }
            catch (HttpRequestException) when (time.GetElapsedTime(startedAt) < wait)
            {
                // The last attempt reports its failure.
            }
        }
    }
}
