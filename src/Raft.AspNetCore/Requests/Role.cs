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
/// <param name="ReadRole">The role for GET and HEAD.</param>
/// <param name="WriteRole">The role for all other methods.</param>
internal sealed record RequiredRole(Role ReadRole, Role WriteRole)
{
    /// <summary>The requirement for endpoints that specify none.</summary>
    public static RequiredRole Default { get; } = new(Role.Read, Role.Operate);

    /// <summary>Returns the role that a request requires at its endpoint.</summary>
    public static Role For(HttpContext context)
    {
        var needed = context.GetEndpoint()?.Metadata.GetMetadata<RequiredRole>() ?? Default;
        var reads = HttpMethods.IsGet(context.Request.Method) || HttpMethods.IsHead(context.Request.Method);
        return reads ? needed.ReadRole : needed.WriteRole;
    }
}

/// <summary>Extension methods that attach role requirements to routes.</summary>
internal static class RoleRouteExtensions
{
    /// <summary>Creates a route group whose endpoints require the given roles, unless they specify their own.</summary>
    public static RouteGroupBuilder WithRequiredRole(this IEndpointRouteBuilder routes, Role readRole, Role writeRole) =>
        routes.MapGroup(string.Empty).WithMetadata(new RequiredRole(readRole, writeRole));
}
