namespace Raft.Host.Access;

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
}
