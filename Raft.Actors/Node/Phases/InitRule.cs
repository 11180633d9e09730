namespace Raft.Actors.Node.Phases;

/// <summary>
/// Decides whether a server's group, if it is new, waits for an operator's <c>init</c>. It need not if it is added to a cluster
/// with data: another group has its data in the same storage, so that storage has not been lost. Thread-safe.
/// </summary>
/// <param name="isAutomatic">Whether the group is a trial, or <c>raft.auto-init</c> is on.</param>
/// <param name="neighbours">Returns the rules of the process's other groups in the same storage.</param>
internal sealed class InitRule(bool isAutomatic, Func<IEnumerable<InitRule>> neighbours)
{
    private volatile Found _found;

    private enum Found
    {
        NotYetRecovered,
        Nothing,
        WaitingGroup,
        ServingGroup,
    }

    /// <summary>Creates the rule of a group that never waits for <c>init</c>.</summary>
    public static InitRule Automatic => new(isAutomatic: true, static () => []);

    /// <summary>The server's directory; null if its journal is elsewhere.</summary>
    public string? Directory { get; init; }

    /// <summary>The kind of storage that ends with its container or machine; null if the directory outlasts them.</summary>
    public string? EphemeralKind { get; init; }

    /// <summary>Whether a new group waits for <c>init</c>; null while another group has yet to read its journal.</summary>
    public bool? NeedsInit
    {
        get
        {
            if (isAutomatic)
            {
                return false;
            }

            // A restore of one group must not open the others that have been waiting with it.
            var found = _found == Found.Nothing ? neighbours().Select(static other => other._found).ToList() : [];
            if (found.Contains(Found.ServingGroup))
            {
                return false;
            }

            return found.Contains(Found.NotYetRecovered) ? null : true;
        }
    }

    public NewGroupStatus Status => new(NeedsInit != false, Directory, EphemeralKind);

    /// <summary>Records what the server's storage held when the process started. Later recoveries are ignored.</summary>
    public void OnRecovered(Configuration configuration)
    {
        if (_found == Found.NotYetRecovered)
        {
            _found = configuration switch
            {
                { IsEmpty: true } => Found.Nothing,
                { IsWaiting: true } => Found.WaitingGroup,
                _ => Found.ServingGroup,
            };
        }
    }
}
