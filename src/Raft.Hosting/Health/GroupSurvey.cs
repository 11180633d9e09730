namespace Raft.Hosting.Health;

/// <summary>Asks the members of a group for their statuses, starting with one server. It needs no quorum.</summary>
/// <param name="name">The group's name.</param>
/// <param name="self">The address of the server that asks.</param>
/// <param name="askAsync">Sends a request to the server at an address. Returns null if no status arrives in time.</param>
/// <param name="delayAsync">Waits for the given time.</param>
internal sealed class GroupSurvey(
    string name, string self, Func<string, GetStatus, Task<RaftStatus?>> askAsync, Func<TimeSpan, Task> delayAsync)
{
    // A probe is decided within a heartbeat timeout, and this allows for ten seconds.
    private const int MaxLinkRounds = 200;

    private static readonly TimeSpan LinkRoundInterval = TimeSpan.FromMilliseconds(50);

    private readonly Dictionary<string, RaftStatus?> _statuses = [];
    private GroupIdentity _ownIdentity;

    /// <summary>Runs the survey, once.</summary>
    /// <param name="contacts">Addresses for a server that has no configuration. They may list servers that are long gone.</param>
    public async Task<GroupHealth> RunAsync(ImmutableArray<string> contacts)
    {
        var health = await AskAllAsync(contacts.Contains(self) ? [self] : contacts, contacts);
        if (health.Members.Any(static member => member.Status is null))
        {
            // The statuses have aged during the wait for the silent members, and may still count those as healthy.
            health = await AskAllAsync(ResponsiveIn(health), contacts);
        }

        for (var round = 0; round < MaxLinkRounds && health.HasUnconfirmedLinks; round++)
        {
            // A follower's probe of its links is still undecided, as after an election or a pause.
            await delayAsync(LinkRoundInterval);
            health = await AskAllAsync(ResponsiveIn(health), contacts);
        }

        health = (health.Leader is null ? await AskLeaderThroughFollowersAsync(health) : health).WithWitnesses();
        var own = _statuses.GetValueOrDefault(self);
        var isOutsider = own is { NotServing: not null } && own.Configuration.Contains(own.ServerId)
            && health.Members.All(member => member.Server.Id != own.ServerId);
        return health with { Observer = own?.ServerId, Outsider = isOutsider ? own : null };
    }

    private static IEnumerable<string> ResponsiveIn(GroupHealth health) =>
        health.Members.Where(static member => member.Status is not null).Select(static member => member.Server.Address);

    /// <summary>Asks some servers, and then the members that their responses reveal.</summary>
    private async Task<GroupHealth> AskAllAsync(IEnumerable<string> addresses, ImmutableArray<string> contacts)
    {
        var next = addresses.ToList();
        while (true)
        {
            var responses = await Task.WhenAll(next.Select(address => askAsync(address, new GetStatus())));
            next.Zip(responses).ToList().ForEach(pair => _statuses[pair.First] = pair.Second);
            var health = Judge();
            var known = health.Members.IsEmpty ? contacts : health.Members.Select(static member => member.Server.Address);
            next = [.. known.Except(_statuses.Keys)];
            if (next.Count == 0)
            {
                return health;
            }
        }
    }

    /// <summary>Gets the status of a leader behind a cut link, through the members that follow it.</summary>
    private async Task<GroupHealth> AskLeaderThroughFollowersAsync(GroupHealth health)
    {
        var followers = health.Members.Where(static member => member.Status?.LeaderAddress is not null).ToList();
        var responses = await Task.WhenAll(followers.Select(follower =>
            askAsync(follower.Server.Address, new GetStatus { Group = follower.Status!.Identity, MayBeForwarded = true })));
        foreach (var leader in responses.OfType<RaftStatus>().Where(static status => status.Role == RaftRole.Leader))
        {
            _statuses[leader.LeaderAddress ?? leader.ServerId.Value] = leader;
        }

        return Judge();
    }

    private GroupHealth Judge()
    {
        // The asking server may miss a later round, and another cluster at a member's address must not take its place.
        _ownIdentity = _statuses.GetValueOrDefault(self) is { Identity.IsNone: false } own ? own.Identity : _ownIdentity;
        var identity = _ownIdentity.IsNone ? FindIdentity() : _ownIdentity;
        var foreign = _statuses.Where(pair => pair.Value is { Identity.IsNone: false } status && status.Identity != identity)
            .Select(static pair => pair.Key).ToList();
        var ofOwnGroup = _statuses.Keys.Except(foreign).Select(address => _statuses[address]).OfType<RaftStatus>();
        return GroupHealth.Of(name, [.. ofOwnGroup]) with { ForeignAddress = foreign.FirstOrDefault() };
    }

    /// <summary>Returns the group of an asking server that is silent or empty: the one that lists it.</summary>
    private GroupIdentity FindIdentity() => _statuses.Values
        .OfType<RaftStatus>()
        .Where(static status => !status.Identity.IsNone)
        .GroupBy(static status => status.Identity)
        .OrderByDescending(group => group.Any(status => status.Configuration.Servers.Any(server => server.Address == self)))
        .ThenByDescending(static group => group.Count())
        .Select(static group => group.Key)
        .FirstOrDefault();
}
