namespace Raft.Actors.Node.Services.Restore;

/// <summary>
/// Decides whether a server's group, if it is new, waits for an operator's <c>init</c>. It need not if it is added to a cluster
/// with data: another group has its data in the same storage, and the server has never run this one. Thread-safe.
/// </summary>
/// <param name="group">The group's name.</param>
/// <param name="isAutomatic">Whether the group is a trial, or <c>raft.auto-init</c> is on.</param>
/// <param name="known">The groups in the same storage.</param>
internal sealed class InitRule(string group, bool isAutomatic, KnownGroups known)
{
    private volatile Found _found;
    private Found _remembered;

    private enum Found
    {
        NotYetRecovered,
        Nothing,
        WaitingGroup,
        ServingGroup,
    }

    /// <summary>Creates the rule of a group that never waits for <c>init</c>.</summary>
    public static InitRule Automatic => new(string.Empty, isAutomatic: true, new KnownGroups());

    /// <summary>The server's directory; null if its journal is elsewhere.</summary>
    public string? Directory { get; init; }

    /// <summary>The kind of storage that ends with its container or machine; null if the directory outlasts them.</summary>
    public string? EphemeralKind { get; init; }

    /// <inheritdoc cref="NewGroupStatus.Sharers"/>
    public ImmutableArray<string> Sharers { get; init; } = [];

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
            var found = _found == Found.Nothing ? known.NeighboursOf(group).ConvertAll(static other => other._found) : [];
            if (found.Contains(Found.ServingGroup) && !known.HasRunBefore(group))
            {
                return false;
            }

            return found.Contains(Found.NotYetRecovered) ? null : true;
        }
    }

    public NewGroupStatus Status => new(NeedsInit != false, Directory, EphemeralKind)
    {
        IsMissing = _found is Found.Nothing or Found.WaitingGroup && known.HasServedBefore(group),
        Sharers = Sharers,
    };

    /// <summary>Records that the group exists, and later that it serves. Only its node calls this, before it applies.</summary>
    /// <returns>Why that has failed; otherwise null.</returns>
    public string? TryRemember(bool isWaiting)
    {
        var found = isWaiting ? Found.WaitingGroup : Found.ServingGroup;
        if (_remembered >= found)
        {
            return null;
        }

        _remembered = found;
        try
        {
            known.Remember(group, hasServed: !isWaiting);
            return null;
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            return failure.Message;
        }
    }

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
