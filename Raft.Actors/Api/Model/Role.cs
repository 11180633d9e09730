namespace Raft.Messages;

/// <summary>A user's permissions on the HTTP port and the Raft port. Each role includes the roles before it.</summary>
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
