using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Routing.Matching;
using Raft.Hosting.Health;

namespace Raft.AspNetCore;

/// <summary>
/// Responds with 503 in place of the application's endpoints, whose services do not run under <c>raft.rescue</c>. Raft.Hosting
/// registers it by name, as its base type. The application's middleware still runs, because it authenticates the operator.
/// </summary>
internal sealed class RescuePolicy : MatcherPolicy, IEndpointSelectorPolicy
{
    // MapHealthChecks gives its endpoints this name, and no metadata. A liveness probe may use one.
    private const string HealthChecks = "Health checks";

    private static readonly Endpoint Refusal = new(
        static context => Results.Problem(ProcessHealth.RescueReason, statusCode: 503).ExecuteAsync(context),
        new EndpointMetadataCollection(new AllowAnonymousAttribute()),
        "Raft rescue mode");

    /// <summary>The metadata of the endpoints that still serve.</summary>
    public static object Exemption { get; } = new();

    // Other policies may still replace a candidate.
    public override int Order => int.MaxValue;

    public bool AppliesToEndpoints(IReadOnlyList<Endpoint> endpoints) => true;

    public Task ApplyAsync(HttpContext httpContext, CandidateSet candidates)
    {
        for (var i = 0; i < candidates.Count; i++)
        {
            if (candidates.IsValidCandidate(i) && !IsExempt(candidates[i].Endpoint))
            {
                candidates.ReplaceEndpoint(i, Refusal, candidates[i].Values);
            }
        }

        return Task.CompletedTask;
    }

    private static bool IsExempt(Endpoint endpoint) =>
        endpoint.DisplayName == HealthChecks || endpoint.Metadata.Contains(Exemption);
}
