using Raft.Actors.Common.Dispatch;

namespace Raft.Hosting.Health;

/// <summary>
/// Finds out whether a group that a server finds new has run before, so that <c>raft.ready-before-bootstrap</c> must not excuse
/// it. It asks the peers in the background, because a probe cannot wait for a silent one. Thread-safe.
/// </summary>
/// <param name="askPeersAsync">Returns the statuses of the peers that respond.</param>
internal sealed class GroupPast(Func<Task<IEnumerable<RaftStatus>>> askPeersAsync)
{
    private static readonly TimeSpan PeerTimeout = TimeSpan.FromSeconds(2);

    private readonly Lock _lock = new();
    private Task? _asking;
    private volatile bool _hasAsked;
    private volatile bool _hasRun;

    public static GroupPast Of(ActorSystem system, string group) => new(async () =>
    {
        var self = ((ExtendedActorSystem)system).Provider.DefaultAddress.ToString();
        var peers = RaftExtension.Get(system).Process.ContactsOf(group).Where(address => address != self);
        return (await Task.WhenAll(peers.Select(address => AskAsync(system, address, group)))).OfType<RaftStatus>();
    });

    /// <summary>
    /// Returns whether the group may be in its first rollout: no server has said that it has run the group. Silent peers cannot
    /// count against that, because the rollout has not reached them yet. It is null until the peers have been asked once.
    /// </summary>
    /// <param name="own">The status of this process's server.</param>
    public bool? MayBeNew(RaftStatus own)
    {
        lock (_lock)
        {
            if (ShowsPast(own))
            {
                _hasRun = true;
            }
            else if (!_hasRun && _asking is not { IsCompleted: false })
            {
                _asking = AskAllAsync();
            }
        }

        // The flags are set in the opposite order.
        var hasAsked = _hasAsked;
        return _hasRun ? false : hasAsked ? true : null;
    }

    private static bool ShowsPast(RaftStatus status) => status is { Configuration: { IsEmpty: false, IsWaiting: false } }
        or { NewGroup.IsMissing: true } or { Archive.HasPredecessor: true };

    private static async Task<RaftStatus?> AskAsync(ActorSystem system, string address, string group)
    {
        try
        {
            var server = RaftClient.ResolveServer(system, address, group);
            return await server.AskRemoteAsync(new GetStatus(), PeerTimeout, CancellationToken.None) as RaftStatus;
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }

    private async Task AskAllAsync()
    {
        if ((await askPeersAsync()).Any(ShowsPast))
        {
            _hasRun = true;
        }

        _hasAsked = true;
    }
}
