using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using System.Text.Json.Nodes;
using Raft.Actors.Discovery;

namespace Raft.Commands;

/// <summary>Reads how many pods a StatefulSet is to have, from inside one of them.</summary>
/// <param name="getAsync">Requests the StatefulSet's scale from the Kubernetes API.</param>
/// <param name="hasNameAsync">Returns whether this pod's name is still in DNS.</param>
/// <param name="interval">The time between two requests.</param>
internal sealed class StatefulSetScale(
    Func<CancellationToken, Task<HttpResponseMessage>> getAsync, Func<CancellationToken, Task<bool>> hasNameAsync,
    TimeSpan interval)
{
    private const string ServiceAccount = "/var/run/secrets/kubernetes.io/serviceaccount";

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(10);

    public static StatefulSetScale InPod(string name) =>
        new(cancellationToken => GetAsync(name, cancellationToken), HasNameAsync, TimeSpan.FromSeconds(2));

    /// <summary>Returns the wanted number of pods, which is 0 if the release was uninstalled.</summary>
    /// <exception cref="HttpRequestException">All attempts within the timeout have failed.</exception>
    public async Task<int> ReadAsync(TimeSpan timeout, CancellationToken cancellationToken)
    {
        var clock = Stopwatch.StartNew();
        while (true)
        {
            try
            {
                return await ReadOnceAsync(cancellationToken);
            }
            catch (Exception failure) when (failure is HttpRequestException or TaskCanceledException or SocketException
                && !cancellationToken.IsCancellationRequested)
            {
                if (clock.Elapsed >= timeout)
                {
                    throw new HttpRequestException(
                        $"failed to read the StatefulSet's scale: {failure.GetBaseException().Message}. If this pod was scaled "
                        + "away, run 'raftctl member remove' for it",
                        failure);
                }
            }

            await Task.Delay(interval, cancellationToken);
        }
    }

    /// <summary>Completes once no pod is wanted. It outlasts any outage of the API.</summary>
    public async Task WaitForZeroAsync(CancellationToken cancellationToken)
    {
        while (await ReadAsync(TimeSpan.MaxValue, cancellationToken) > 0)
        {
            await Task.Delay(interval, cancellationToken);
        }
    }

    private static async Task<HttpResponseMessage> GetAsync(string name, CancellationToken cancellationToken)
    {
        var token = await File.ReadAllTextAsync($"{ServiceAccount}/token", cancellationToken);
        var space = await File.ReadAllTextAsync($"{ServiceAccount}/namespace", cancellationToken);
        using var api = ServerClient.Create(RequestTimeout, variable => variable switch
        {
            ServerClient.AuthorityVariable => $"{ServiceAccount}/ca.crt",
            ServerClient.TokenVariable => token,
            _ => null,
        }, expectsRaft: false);

        // Kubernetes guarantees a certificate only for the address in these variables.
        var host = Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_HOST") ?? "kubernetes.default.svc";
        var portText = Environment.GetEnvironmentVariable("KUBERNETES_SERVICE_PORT") ?? "443";
        var port = int.Parse(portText, CultureInfo.InvariantCulture);
        var url = new UriBuilder("https", host, port, $"/apis/apps/v1/namespaces/{space}/statefulsets/{name}/scale");
        return await api.GetAsync(url.Uri, cancellationToken);
    }

    private static async Task<bool> HasNameAsync(CancellationToken cancellationToken)
    {
        if (!Uri.TryCreate($"tcp://{Environment.GetEnvironmentVariable("Raft__Address")}", UriKind.Absolute, out var address))
        {
            return true;
        }

        // The dot keeps the pod's own entry in /etc/hosts from matching.
        return await NumberedHosts.ExistsAsync($"{address.Host}.").WaitAsync(cancellationToken);
    }

    private async Task<int> ReadOnceAsync(CancellationToken cancellationToken)
    {
        using var response = await getAsync(cancellationToken);

        // Uninstalling also deletes the pod's permissions. Neither a wrong role nor a StatefulSet that was deleted without its
        // pods may release a needed server, so this counts only once the service that publishes the pod's name is gone too.
        var isRefused = response.StatusCode is HttpStatusCode.Unauthorized or HttpStatusCode.Forbidden or HttpStatusCode.NotFound;
        if (isRefused && !await hasNameAsync(cancellationToken))
        {
            return 0;
        }

        var scale = JsonNode.Parse(await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync(cancellationToken));
        return (int?)scale!["spec"]!["replicas"] ?? 0;
    }
}
