using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Routing.Matching;
using Raft.Hosting;
using Raft.Hosting.Health;

namespace Raft.AspNetCore;

/// <summary>
/// Responds with 503 in place of the application's endpoints while their services do not run: under <c>raft.rescue</c>, or while
/// the start waits for a new group. Raft.Hosting registers it by name, as its base type. The application's middleware still
/// runs, because it authenticates the operator.
/// </summary>
internal sealed class RescuePolicy(IServiceProvider services) : MatcherPolicy, IEndpointSelectorPolicy
{
    // MapHealthChecks gives its endpoints this name, and no metadata. A liveness probe may use one.
    private const string HealthChecks = "Health checks";

    /// <summary>The metadata of the endpoints that still serve.</summary>
    public static object Exemption { get; } = new();

    private ProcessHealth Health => field ??= ProcessHealth.Of(services.GetRequiredService<RaftRuntime>().ActorSystem);

    // Other policies may still replace a candidate.
    public override int Order => int.MaxValue;

    // An application that has started never goes back, so its requests need not pass through here.
    public bool AppliesToEndpoints(IReadOnlyList<Endpoint> endpoints) => Health.WithoutApplication is not null;

    public Task ApplyAsync(HttpContext httpContext, CandidateSet candidates)
    {
        var reason = Health.WithoutApplication;
        for (var i = 0; reason is not null && i < candidates.Count; i++)
        {
            if (candidates.IsValidCandidate(i) && !IsExempt(candidates[i].Endpoint))
            {
                candidates.ReplaceEndpoint(i, Refuse(reason), candidates[i].Values);
            }
        }

        return Task.CompletedTask;
    }

    private static Endpoint Refuse(string reason) => new(
        context => Results.Problem(reason, statusCode: 503).ExecuteAsync(context),
        new EndpointMetadataCollection(new AllowAnonymousAttribute()),
        "Raft without the application");

    private static bool IsExempt(Endpoint endpoint) =>
        endpoint.DisplayName == HealthChecks || endpoint.Metadata.Contains(Exemption);
}
