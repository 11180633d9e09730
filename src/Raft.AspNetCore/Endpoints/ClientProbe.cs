using Microsoft.Extensions.Diagnostics.HealthChecks;
using Raft.AspNetCore.Requests;
using Raft.Hosting;

namespace Raft.AspNetCore.Endpoints;

/// <summary>Marks the endpoint of a probe, and serves it in a process that has no server.</summary>
/// <param name="tag">The tag of the probe's health checks.</param>
internal sealed class ClientProbe(string tag)
{
    public const string HiddenReason = "the read role is required to see the reason";

    public static readonly ClientProbe Live = new("live");
    public static readonly ClientProbe Ready = new("ready");

    public async Task RespondAsync(HttpContext context, RaftRuntime runtime, string? onlyGroup, bool maySeeReason)
    {
        var checks = RaftHealthCheck.AllOf(runtime.Builder)
            .Where(check => check.Tags.Contains(tag))
            .Where(check => onlyGroup is null || check.Group == onlyGroup);
        var results = await Task.WhenAll(checks.Select(check => check.RunAsync(runtime, context.RequestAborted)));
        var failures = Array.FindAll(results, static result => result.Status == HealthStatus.Unhealthy);
        var body = new Dictionary<string, object?> { [tag] = failures is [] };
        if (failures is [var first, ..])
        {
            body["reason"] = maySeeReason ? first.Description : HiddenReason;
        }

        var status = failures is [] ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable;
        await JsonResponse.WriteAsync(context, status, body);
    }
}
