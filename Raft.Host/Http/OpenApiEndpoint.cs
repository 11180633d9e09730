namespace Raft.Host.Http;

/// <summary><c>GET /openapi.json</c> describes the endpoints for keys, from which other languages generate a client.</summary>
internal static class OpenApiEndpoint
{
    public static void Map(IEndpointRouteBuilder routes) => routes.MapGet("/openapi.json", static async context =>
    {
        await using var document = typeof(OpenApiEndpoint).Assembly.GetManifestResourceStream("Raft.Host.openapi.json")!;
        context.Response.ContentType = "application/json; charset=utf-8";
        await document.CopyToAsync(context.Response.Body, context.RequestAborted);
    });
}
