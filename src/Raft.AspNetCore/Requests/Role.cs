namespace Raft.AspNetCore.Requests;

/// <summary>A user's permissions in the HTTP API. Each role includes the roles before it.</summary>
internal enum Role
{
    /// <summary>May call the liveness and readiness probes, and load the dashboard page, which contains no data.</summary>
    None,

    /// <summary>May read keys, changes, locks, metrics and the group's status.</summary>
    Read,

    /// <summary>May write keys and acquire locks.</summary>
    Write,

    /// <summary>May change the membership, transfer leadership, export and import the state, and skip commands.</summary>
    Operate,
}

/// <summary>Route metadata that specifies the roles that an endpoint requires.</summary>
/// <param name="Reading">The role for GET and HEAD.</param>
/// <param name="Changing">The role for all other methods.</param>
internal sealed record RoleNeeded(Role Reading, Role Changing)
{
    /// <summary>The requirement for endpoints that specify none.</summary>
    public static RoleNeeded Otherwise { get; } = new(Role.Read, Role.Operate);

    /// <summary>Returns the role that a request requires at its endpoint.</summary>
    public static Role By(HttpContext context)
    {
        var needed = context.GetEndpoint()?.Metadata.GetMetadata<RoleNeeded>() ?? Otherwise;
        var reads = HttpMethods.IsGet(context.Request.Method) || HttpMethods.IsHead(context.Request.Method);
        return reads ? needed.Reading : needed.Changing;
    }
}

/// <summary>Extension methods that attach role requirements to routes.</summary>
internal static class RoleRoutes
{
    /// <summary>Creates a route group whose endpoints require the given roles, unless they specify their own.</summary>
    public static RouteGroupBuilder Needing(this IEndpointRouteBuilder routes, Role reading, Role changing) =>
        routes.MapGroup(string.Empty).WithMetadata(new RoleNeeded(reading, changing));
}
