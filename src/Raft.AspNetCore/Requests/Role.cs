namespace Raft.AspNetCore.Requests;

/// <summary>A user's rights over HTTP. Each role may do what those before it may.</summary>
internal enum Role
{
    /// <summary>Ask whether the server lives and is ready, and load the dashboard's page, which holds no data.</summary>
    None,

    /// <summary>Read keys, changes, locks, metrics and the state of the group.</summary>
    Read,

    /// <summary>Write keys, and take locks.</summary>
    Write,

    /// <summary>Change members and leader, export and import the whole state, skip commands.</summary>
    Operate,
}

/// <summary>The role that an endpoint asks for; metadata of its route.</summary>
/// <param name="Reading">For GET and HEAD.</param>
/// <param name="Changing">For all other methods.</param>
internal sealed record RoleNeeded(Role Reading, Role Changing)
{
    /// <summary>The roles for an endpoint that names none.</summary>
    public static RoleNeeded Otherwise { get; } = new(Role.Read, Role.Operate);

    /// <summary>The role that a request needs at its endpoint.</summary>
    public static Role By(HttpContext context)
    {
        var needed = context.GetEndpoint()?.Metadata.GetMetadata<RoleNeeded>() ?? Otherwise;
        var reads = HttpMethods.IsGet(context.Request.Method) || HttpMethods.IsHead(context.Request.Method);
        return reads ? needed.Reading : needed.Changing;
    }
}

/// <summary>Gives routes their roles.</summary>
internal static class RoleRoutes
{
    /// <summary>A place for endpoints that need these roles, unless they name others themselves.</summary>
    public static RouteGroupBuilder Needing(this IEndpointRouteBuilder routes, Role reading, Role changing) =>
        routes.MapGroup(string.Empty).WithMetadata(new RoleNeeded(reading, changing));
}
