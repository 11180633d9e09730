using Raft.Messages;

namespace Raft.AspNetCore.Requests;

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
