using System.Reflection;

namespace Raft.AspNetCore.Dashboard;

/// <summary>
/// Serves the dashboard at <c>/</c> and <c>/data.html</c>. The pages are embedded resources, contain no data, and send requests
/// only to this server.
/// </summary>
internal static class DashboardPage
{
    private const string ResourcePrefix = "Dashboard/";

    private const string ContentSecurityPolicy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; connect-src 'self'; frame-ancestors 'none'; "
        + "base-uri 'none'; form-action 'none'";

    /// <summary>Maps the page and its static files.</summary>
    /// <param name="routes">The route builder.</param>
    /// <param name="tryChallenge">
    /// Optionally challenges the user, and returns true if it has written the response instead of the page.
    /// </param>
    public static void Map(IEndpointRouteBuilder routes, Func<HttpContext, Task<bool>>? tryChallenge = null)
    {
        var page = PageOf("index.html");
        routes.MapGet("/", async context =>
        {
            // The page uses relative links, so its URL must end with a slash. The redirect is relative too, because a proxy
            // may have added a prefix.
            if ((context.Request.PathBase + context.Request.Path).ToUriComponent().Split('/')[^1] is { Length: > 0 } last)
            {
                context.Response.Redirect($"./{last}/{context.Request.QueryString}");
            }
            else
            {
                await page(context);
            }
        });
        routes.MapGet("/data.html", PageOf("data.html"));
        routes.MapGet("/dashboard.css", FileOf("dashboard.css", "text/css; charset=utf-8"));
        var scripts = Assembly.GetExecutingAssembly().GetManifestResourceNames()
            .Where(static name => name.StartsWith($"{ResourcePrefix}scripts", StringComparison.Ordinal))
            .Select(static name => name[ResourcePrefix.Length..]);
        foreach (var script in scripts)
        {
            // A build on Windows puts backslashes into the names.
            routes.MapGet($"/{script.Replace('\\', '/')}", FileOf(script, "text/javascript; charset=utf-8"));
        }

        RequestDelegate PageOf(string name)
        {
            var file = FileOf(name, "text/html; charset=utf-8");
            return async context =>
            {
                if (tryChallenge is null || !await tryChallenge(context))
                {
                    await file(context);
                }
            };
        }
    }

    private static RequestDelegate FileOf(string name, string type)
    {
        using var resource = Assembly.GetExecutingAssembly().GetManifestResourceStream(ResourcePrefix + name)
            ?? throw new InvalidOperationException($"{name} is not embedded");
        using var memory = new MemoryStream();
        resource.CopyTo(memory);
        var bytes = memory.ToArray();
        return async context =>
        {
            context.Response.ContentType = type;
            context.Response.ContentLength = bytes.Length;
            context.Response.Headers.ContentSecurityPolicy = ContentSecurityPolicy;
            context.Response.Headers.XContentTypeOptions = "nosniff";
            context.Response.Headers.CacheControl = "no-cache";
            await context.Response.Body.WriteAsync(bytes, context.RequestAborted);
        };
    }
}
