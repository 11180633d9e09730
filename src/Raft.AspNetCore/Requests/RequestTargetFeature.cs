namespace Raft.AspNetCore.Requests;

/// <summary>The request target, parsed once by the first middleware.</summary>
/// <param name="Raw">The path and query as received.</param>
/// <param name="Target">The parsed path and parameters.</param>
internal sealed record RequestTargetFeature(string Raw, RequestTarget Target);

/// <summary>Extension methods for request features.</summary>
internal static class RequestFeatures
{
    /// <summary>Returns a feature that must be present.</summary>
    public static T GetRequired<T>(this Microsoft.AspNetCore.Http.Features.IFeatureCollection features)
        where T : class =>
        features.Get<T>() ?? throw new InvalidOperationException($"the request has no {typeof(T).Name}");
}
