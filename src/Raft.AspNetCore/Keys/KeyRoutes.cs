using Raft.AspNetCore.Requests;

namespace Raft.AspNetCore.Keys;

/// <summary>Maps the endpoints for keys, which Raft.Host and an application's <c>MapRaft</c> share.</summary>
internal static class KeyRoutes
{
    /// <summary>The route of one key and of several. Raft.Host also rewrites <c>/kv/{key}</c> to it.</summary>
    public const string Path = "/kv";

    public static void Map(IEndpointRouteBuilder routes, KeyGroupResolver resolve)
    {
        routes.MapMethods(Path, [HttpMethods.Get, HttpMethods.Head], Either(KeyEndpoints.GetAsync, RangeEndpoints.ListAsync));
        routes.MapPut(Path, KeyRequest.Serve(resolve, KeyEndpoints.PutAsync));
        routes.MapPatch(Path, KeyRequest.Serve(resolve, KeyEndpoints.RenewAsync));
        routes.MapPost(Path, Either(KeyEndpoints.IncrementAsync, TransactionEndpoint.CommitAsync));
        routes.MapDelete(Path, Either(KeyEndpoints.DeleteAsync, RangeEndpoints.DeleteAsync));
        routes.MapPost("/import", KeyRequest.Serve(resolve, KeyImport.RunAsync));
        routes.MapGet("/watch", KeyRequest.Serve(resolve, WatchAsync));

        RequestDelegate Either(Func<KeyRequest, Task> oneKey, Func<KeyRequest, Task> several) =>
            KeyRequest.Serve(resolve, request => request.Target.Key is null ? several(request) : oneKey(request));
    }

    /// <summary>Maps the endpoints in an application, whose middleware may have rewritten a key in the path.</summary>
    public static void MapForOperators(IEndpointRouteBuilder routes, KeyGroupResolver resolve)
    {
        Map(routes, resolve);
        string[] methods = [HttpMethods.Get, HttpMethods.Put, HttpMethods.Patch, HttpMethods.Post, HttpMethods.Delete];
        routes.MapMethods($"{Path}/{{**key:minlength(1)}}", methods, static Task (HttpContext _) =>
            throw KeyRequest.Invalid("an application takes the key in the query, as in kv?dictionary=NAME&key=KEY"));
    }

    private static Task WatchAsync(KeyRequest request) => request.Group.Watch?.WatchAsync(request)
        ?? throw new RequestRefusedException(
            StatusCodes.Status404NotFound, "this process is only a client; watch at a process that runs a server");
}
