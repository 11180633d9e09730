namespace Raft.AspNetCore.Requests;

/// <summary>The parts of a request that identify its origin.</summary>
/// <param name="Method">The HTTP method.</param>
/// <param name="Path">The path, as in the request line.</param>
/// <param name="Host">The Host header, or an empty string if there is none.</param>
/// <param name="Origin">The Origin header, or null.</param>
/// <param name="FetchSite">The Sec-Fetch-Site header, or null.</param>
internal sealed record RequestSource(string Method, string Path, string Host, string? Origin, string? FetchSite)
{
    /// <summary>Whether the request can change state, that is, whether its method is neither GET nor HEAD.</summary>
    public bool IsMutating => !HttpMethods.IsGet(Method) && !HttpMethods.IsHead(Method);

    public static RequestSource Of(HttpContext context)
    {
        var headers = context.Request.Headers;
        return new RequestSource(
            context.Request.Method,
            context.Features.GetRequired<RequestTargetFeature>().Target.Path,
            headers.Host.ToString(),
            headers.Origin.Count == 0 ? null : headers.Origin.ToString(),
            headers["Sec-Fetch-Site"] is { Count: > 0 } site ? site.ToString() : null);
    }

    /// <summary>Detects cross-site request forgery.</summary>
    /// <returns>
    /// The reason for rejecting a state-changing request from another origin, or null if the request is allowed.
    /// </returns>
    public string? GetCrossOriginRejection()
    {
        if (!IsMutating)
        {
            return null;
        }

        if (Origin is { } origin && !IsSameOrigin(origin, Host))
        {
            return $"rejected a cross-origin request from '{RequestTarget.Truncate(origin)}' (Origin): only pages of "
                + $"'{RequestTarget.Truncate(Host)}' may make changes";
        }

        return FetchSite is not (null or "same-origin" or "none")
            ? $"rejected a request from another site (Sec-Fetch-Site: {RequestTarget.Truncate(FetchSite)}): only this "
                + "server's own pages may make changes"
            : null;
    }

    // Both schemes are accepted, because the origin is https behind a proxy that terminates TLS and forwards the Host header.
    private static bool IsSameOrigin(string origin, string host) =>
        host.Length > 0
        && (string.Equals(origin, "http://" + host, StringComparison.OrdinalIgnoreCase)
            || string.Equals(origin, "https://" + host, StringComparison.OrdinalIgnoreCase));
}
