namespace Raft.AspNetCore.Requests;

/// <summary>The parts of a request that say who sent it.</summary>
/// <param name="Method">The method.</param>
/// <param name="Path">The path, as in the request line.</param>
/// <param name="Host">The header Host; empty if there is none.</param>
/// <param name="Origin">The header Origin; null if there is none.</param>
/// <param name="FetchSite">The header Sec-Fetch-Site; null if there is none.</param>
internal sealed record RequestSource(string Method, string Path, string Host, string? Origin, string? FetchSite)
{
    /// <summary>Whether the request may change something.</summary>
    public bool Changes => !HttpMethods.IsGet(Method) && !HttpMethods.IsHead(Method);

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

    /// <summary>
    /// The reason to refuse a change that a foreign page made a browser send, with its user's cookies; null for other requests.
    /// </summary>
    public string? ForeignChange()
    {
        if (!Changes)
        {
            return null;
        }

        if (Origin is { } origin && !IsPageOf(origin, Host))
        {
            return $"a web page of '{RequestTarget.Shortened(origin)}' (Origin) sent this request, "
                + $"but only pages of '{RequestTarget.Shortened(Host)}' may change anything here";
        }

        return FetchSite is not (null or "same-origin" or "none")
            ? $"a web page of another site sent this request (Sec-Fetch-Site: {RequestTarget.Shortened(FetchSite)}), "
                + "but only this server's own pages may change anything here"
            : null;
    }

    // Behind a proxy that ends TLS and passes Host on, the page's scheme is https.
    private static bool IsPageOf(string origin, string host) =>
        host.Length > 0
        && (string.Equals(origin, "http://" + host, StringComparison.OrdinalIgnoreCase)
            || string.Equals(origin, "https://" + host, StringComparison.OrdinalIgnoreCase));
}
