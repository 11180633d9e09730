using System.Reflection;

namespace Raft.AspNetCore.Dashboard;

/// <summary>
/// The dashboard's page at <c>/</c>. It is embedded in the package, holds no data, and asks nobody but this server.
/// </summary>
internal static class DashboardPage
{
    private const string Policy =
        "default-src 'none'; script-src 'self'; style-src 'self'; img-src data:; connect-src 'self'; frame-ancestors 'none'; "
        + "base-uri 'none'; form-action 'none'";

    public static void Map(IEndpointRouteBuilder routes)
    {
        MapFile(routes, "/", "index.html", "text/html; charset=utf-8");
        MapFile(routes, "/dashboard.css", "dashboard.css", "text/css; charset=utf-8");
        MapFile(routes, "/dashboard.js", "dashboard.js", "text/javascript; charset=utf-8");
    }

    private static void MapFile(IEndpointRouteBuilder routes, string path, string name, string type)
    {
        using var resource = Assembly.GetExecutingAssembly().GetManifestResourceStream($"Raft.AspNetCore.Dashboard.{name}")
            ?? throw new InvalidOperationException($"{name} is not embedded");
        using var memory = new MemoryStream();
        resource.CopyTo(memory);
        var bytes = memory.ToArray();
        routes.MapGet(path, (RequestDelegate)(async context =>
        {
            context.Response.ContentType = type;
            context.Response.ContentLength = bytes.Length;
            context.Response.Headers.ContentSecurityPolicy = Policy;
            context.Response.Headers.XContentTypeOptions = "nosniff";
            context.Response.Headers.CacheControl = "no-cache";
            await context.Response.Body.WriteAsync(bytes, context.RequestAborted);
        }));
    }
}
