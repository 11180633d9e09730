using Raft.Actors.Client;

namespace Raft;

/// <summary>The first start of a group.</summary>
public sealed partial class RaftClient
{
    /// <summary>
    /// Lets a new group serve with an empty state, as <c>raftctl init</c> does. Call it once, on an operator's request. At every
    /// start, it would also open a cluster that has lost its directories.
    /// </summary>
    /// <param name="options">The checks to skip; null for none.</param>
    /// <param name="cancellationToken">Cancels the call.</param>
    /// <returns>Whether the group was waiting. A group that already serves is not changed.</returns>
    /// <exception cref="RaftRequestException">
    /// A check has failed (<see cref="ConfigurationRefused"/>), or the group has had no leader for the client's timeout. The call
    /// is idempotent.
    /// </exception>
    public async Task<bool> InitializeAsync(InitOptions? options = null, CancellationToken cancellationToken = default) =>
        (await GroupInit.RunAsync([this], options ?? new(), cancellationToken).ConfigureAwait(false)).Count > 0;
}
