using System.Runtime.InteropServices;
using Raft.Actors.Protocol.Payloads;
using Raft.Locks.Messages;
using Raft.Locks.StateMachine;

namespace Raft.Locks;

/// <summary>The state machine for distributed locks, leases, leader elections, semaphores and counters.</summary>
/// <remarks>
/// Every grant has a fencing token that is higher than all earlier ones, like Hazelcast's FencedLock and Chubby's sequencers.
/// Owners expire by log time, which is unaffected by wall clock adjustments. An expired owner's permits pass to the waiters
/// in FIFO order.
/// <para>Instances are not thread-safe. The server never calls a state machine concurrently.</para>
/// </remarks>
internal sealed class Coordinator : IStateMachine, ITimedStateMachine, IRestoreObserver, IDiskReserveRule, IQuotaReporter,
    IContractSource, ICommandDescriber, IBuiltInStateMachine
{
    // A no-op command. Applying any command expires the owners whose time to live has elapsed.
    private static readonly byte[] ExpiryTick = CoordinationJson.Write(new KeepAlive(string.Empty));

    private readonly CoordinationLimits _limits;
    private readonly ChangeFeed? _feed;

    // The changes of the command that is being applied.
    private readonly List<KeyChange> _changes = [];
    private OwnerTable _owners = new();
    private ImmutableSortedDictionary<string, Resource> _resources = CoordinationState.Empty.Resources;
    private ImmutableSortedDictionary<string, long> _counters = CoordinationState.Empty.Counters;

    // The names of the resources, because a list cannot seek in their dictionary.
    private SortedSet<string> _names = new(StringComparer.Ordinal);
    private bool _passesOver;
    private long _now;
    private long _logTime;
    private long _lastToken;
    private long _usedBytes;

    // The state that the latest restore replaced. An import uses it to preserve the locks that are currently held.
    private CoordinationState _stateBeforeRestore = CoordinationState.Empty;

    /// <summary>Creates an empty coordinator.</summary>
    /// <param name="feed">The feed that wakes the waiters. Without one, they notice a grant only when they next read.</param>
    public Coordinator(ChangeFeed? feed = null)
        : this(new CoordinationLimits()) => _feed = feed;

    internal Coordinator(CoordinationLimits limits) => _limits = limits;

    RequestContract? IContractSource.Contract => Contracts.DescribeBuiltIn("locks");

    /// <summary>
    /// The command that expires the next owner on time even if the group is idle, or <see langword="null"/> if no owner is
    /// due to expire.
    /// </summary>
    TimedCommand? ITimedStateMachine.Next => _owners.NextExpiry is { } expiry
        ? new TimedCommand(_logTime + Math.Max(0, expiry - _now), ExpiryTick)
        : null;

    QuotaLevel IQuotaReporter.Quota => new(_usedBytes, _limits.Bytes);

    // The commands are JSON.
    string? ICommandDescriber.Describe(ReadOnlyMemory<byte> command) => null;

    bool ICommandDescriber.IsBookkeeping(ReadOnlyMemory<byte> command) => CoordinationJson.ReadCommand(command.Span) is KeepAlive;

    /// <summary>Expires overdue owners, and then applies a serialized <see cref="CoordinationCommand"/>.</summary>
    /// <param name="command">The committed command.</param>
    /// <returns>The serialized result.</returns>
    public object? Apply(in Command command)
    {
        _now += Math.Max(0, command.LogTime - _logTime);
        _logTime = command.LogTime;
        _passesOver = command.Level >= GroupLevel.AbsentWaiters;
        while (_owners.NextExpired(_now) is { } expired)
        {
            EndOwner(expired, command.Revision);
        }

        var result = CoordinationJson.ReadCommand(command.Bytes.Span) switch
        {
            Acquire { EnterFor: { } timeToLive } acquire when command.Level >= GroupLevel.EnteringAcquire =>
                EnterAndAcquire(acquire, timeToLive, command.Revision),
            Add add when command.Level >= GroupLevel.CheckedCounters && Overflows(add) => add.RefuseOverflow(),
            var other => Execute(other, command.Revision),
        };
        _feed?.AppliedTogether(command.Revision, CollectionsMarshal.AsSpan(_changes));
        _changes.Clear();
        return CoordinationJson.Write(result);
    }

    /// <summary>Runs a serialized <see cref="CoordinationQuery"/>.</summary>
    /// <param name="query">The query, as a <c>ReadOnlyMemory&lt;byte&gt;</c>.</param>
    /// <returns>The serialized result.</returns>
    /// <exception cref="ArgumentException">The query is not bytes.</exception>
    public object? Query(object query)
    {
        var bytes = query as ReadOnlyMemory<byte>? ?? throw new ArgumentException("The query must be bytes", nameof(query));
        return CoordinationJson.ExecuteQuery(
            bytes.Span,
            inspect => (_resources.GetValueOrDefault(inspect.Name), inspect.HeldBy) switch
            {
                (null, _) => new ResourceInfo([], []),
                ({ } held, null) => new ResourceInfo(held.Holders, held.Waiters),
                ({ } held, var owner) => new ResourceInfo(
                    held.Holders.RemoveAll(holder => holder.Claim.Owner != owner),
                    held.Absent.Contains(new(owner, 0)) ? [new(owner, 0)] : []),
            },
            list => ResourceListing.Read(_resources, _names, list));
    }

    /// <summary>
    /// Admits every command. They are small, and the application may need a lock or an Akka lease before it can delete anything.
    /// </summary>
    /// <inheritdoc />
    public bool MayUseDiskReserve(object command, ReadOnlyMemory<byte> extensions) => true;

    /// <inheritdoc />
    public IStateMachineSnapshot TakeSnapshot() => new CoordinationSnapshot(State);

    /// <inheritdoc />
    public IStateMachineRestore BeginRestore() => new CoordinationRestore(state => (_stateBeforeRestore, State) = (State, state));

    /// <inheritdoc />
    public void OnRestored(long revision) => _stateBeforeRestore = CoordinationState.Empty;

    /// <summary>Skips the fencing tokens of the lost history, and revokes the owners that it rewound.</summary>
    /// <inheritdoc />
    public void OnEpochStarted(Epoch epoch)
    {
        var lastToken = epoch.ContinueAfter(Math.Max(_lastToken, _stateBeforeRestore.LastToken));
        if (!_stateBeforeRestore.Owners.IsEmpty)
        {
            // A backup replaced a running state, which knows the true holders. Only the counters are rolled back.
            State = _stateBeforeRestore with { Counters = _counters };
        }
        else
        {
            State = State.RevokeOwners();
        }

        _lastToken = lastToken;

        // Log time may have jumped to that of the backup, which must not expire anybody.
        _logTime = epoch.LogTime;
    }

    private CoordinationState State
    {
        get => new(_now, _logTime, _lastToken, _owners.All, _resources, _counters);
        set
        {
            _now = value.Now;
            _logTime = value.LogTime;
            _lastToken = value.LastToken;
            _resources = value.Resources;
            _names = new(_resources.Keys, StringComparer.Ordinal);
            _counters = value.Counters;
            _owners = new OwnerTable(value.Owners);
            _usedBytes = CoordinationQuota.SizeOf(value);
        }
    }

    private CoordinationResult Execute(CoordinationCommand? command, long revision) => command switch
    {
        Enter enter => Register(enter, revision),
        KeepAlive keep => Renew(keep),
        Leave leave => Leave(leave, revision),
        Acquire acquire => TryAcquire(acquire, revision),
        Release release => ReleaseClaim(release, revision),
        Proclaim proclaim => SetValue(proclaim),
        Add add => AddToCounter(add),
        Down down => RecordDowned(down, revision),
        _ => new Refused("these bytes are no command of this version: send what CoordinationClient sends"),
    };

    private CoordinationResult Register(Enter enter, long revision)
    {
        var maxTimeToLive = (long)_limits.TimeToLive.TotalMilliseconds;
        if (enter.TimeToLive <= 0 || enter.TimeToLive > maxTimeToLive)
        {
            return new Refused($"timeToLive = {enter.TimeToLive}: use 1 to {maxTimeToLive} milliseconds");
        }

        if (_owners.Find(enter.Owner) is { } existing)
        {
            existing = existing.Enter(_now, enter.TimeToLive, revision);
            _owners.Set(enter.Owner, existing);
            return new Entered(existing.TimeToLive, existing.BegunAt);
        }

        if ((ValidateName(enter.Owner) ?? (enter.Address is { } address ? ValidateName(address) : null)) is { } problem)
        {
            return problem;
        }

        if (_owners.Count >= _limits.Owners)
        {
            _owners.EvictIdle();
        }

        if (_owners.Count >= _limits.Owners)
        {
            return new Refused($"{_limits.Owners} owners live already: have some leave");
        }

        _owners.Set(enter.Owner, Owner.Create(_now, enter.TimeToLive, revision, enter.Address));
        return new Entered(enter.TimeToLive, revision);
    }

    private CoordinationResult EnterAndAcquire(Acquire acquire, long timeToLive, long revision)
    {
        var result = Register(new Enter(acquire.Owner, timeToLive), revision);
        return result is Entered entered ? TryAcquire(acquire with { Incarnation = entered.Incarnation }, revision) : result;
    }

    private CoordinationResult Renew(KeepAlive keep)
    {
        if (Find(keep.Owner, keep.Incarnation) is not { IsRevoked: false } owner
            || (keep.Token > 0 && !HoldsToken(keep.Owner, owner, keep.Token)))
        {
            return new Expired();
        }

        _owners.Set(keep.Owner, owner.Renew(_now));
        return new KeptAlive(owner.TimeToLive);
    }

    private Done Leave(Leave leave, long revision)
    {
        if (Find(leave.Owner, leave.Incarnation) is not null)
        {
            EndOwner(leave.Owner, revision);
        }

        return new Done();
    }

    /// <summary>Returns an owner if the given incarnation is its current one (0 matches any); otherwise null.</summary>
    private Owner? Find(string name, long incarnation) =>
        _owners.Find(name) is { } owner && (incarnation == 0 || incarnation == owner.BegunAt) ? owner : null;

    private bool HoldsToken(string name, Owner owner, long token) => owner.Resources.Any(
        resource => _resources[resource].Holders.Any(holder => holder.Token == token && holder.Claim.Owner == name));

    private CoordinationResult TryAcquire(Acquire acquire, long revision)
    {
        if (Find(acquire.Owner, acquire.Incarnation) is not { IsRevoked: false } owner)
        {
            return new Expired();
        }

        // A duplicate of this command may arrive after the claim has ended, so the claim's ticket number is recorded as used,
        // whatever the result.
        var isNew = acquire.Ticket == 0 || acquire.Ticket > owner.LastTicket;
        owner = acquire.Ticket == 0 ? owner.Retain(_now) : owner.UseTicket(acquire.Ticket);
        _owners.Set(acquire.Owner, owner);
        if (acquire.Permits <= 0 || acquire.Permits > _limits.PermitsPerResource)
        {
            return new Refused($"permits = {acquire.Permits}: use 1 to {_limits.PermitsPerResource}")
            {
                MaxPermits = _limits.PermitsPerResource,
            };
        }

        var maxTimeToLive = (long)_limits.TimeToLive.TotalMilliseconds;
        if (acquire.TimeToLive > maxTimeToLive)
        {
            return new Refused($"timeToLive = {acquire.TimeToLive}: use 1 to {maxTimeToLive} milliseconds");
        }

        if (ValidateName(acquire.Name) is { } problem)
        {
            return problem;
        }

        if (!_resources.TryGetValue(acquire.Name, out var resource))
        {
            if (_resources.Count >= _limits.Resources)
            {
                return new Refused($"{_limits.Resources} resources are held already: release some");
            }

            resource = Resource.Free(acquire.Permits);
        }

        // Waiters that are all absent hold nothing, so they do not fix the number of permits.
        resource = resource.Holders.IsEmpty ? resource with { Permits = acquire.Permits } : resource;
        if (resource.Permits != acquire.Permits)
        {
            return new Refused(
                $"permits = {acquire.Permits}: '{acquire.Name}' has {resource.Permits}, as long as anybody holds it");
        }

        var claim = new LockClaim(acquire.Owner, acquire.Ticket);
        if (resource.HeldBy(claim) is { } held)
        {
            if (acquire.Ticket > 0)
            {
                return new Granted(held.Token);
            }

            var newToken = NextToken(revision);
            Set(acquire.Name, resource.GrantAgain(claim, newToken));
            _owners.Set(acquire.Owner, owner.RecordGrant(_now, acquire.TimeToLive));
            return new Granted(newToken);
        }

        var position = resource.Waiters.IndexOf(claim);
        if (position < 0 && !isNew)
        {
            return new Outdated();
        }

        var growth = CoordinationQuota.SizeOf(claim) + (resource.IsFree ? CoordinationQuota.SizeOfEntry(acquire.Name) : 0);
        if (position < 0 && (resource.HasFreePermit || acquire.IsWaiting) && RefusalOf(growth) is { } full)
        {
            return full;
        }

        if (position < 0 && acquire.Incarnation > 0 && FindPredecessorClaim(owner, resource) is { } predecessor)
        {
            resource = resource.Vacate(predecessor);
            UnlinkResource(predecessor.Owner, acquire.Name, resource);
        }

        if (resource.HasFreePermit)
        {
            var token = NextToken(revision);
            Set(acquire.Name, resource.Grant(claim, token));
            owner = acquire.Ticket == 0 ? owner.RecordGrant(_now, acquire.TimeToLive) : owner;
            _owners.Set(acquire.Owner, owner with { Resources = owner.Resources.Add(acquire.Name) });
            return new Granted(token);
        }

        if (position < 0)
        {
            if (!acquire.IsWaiting)
            {
                return new Held(resource.Holders[0].Claim.Owner);
            }

            if (resource.Waiters.Length >= _limits.WaitingPerResource)
            {
                return new Refused($"{_limits.WaitingPerResource} owners wait for '{acquire.Name}' already: try later");
            }

            position = resource.Waiters.Length;
            Set(acquire.Name, resource.Enqueue(claim));
            _owners.Set(acquire.Owner, owner with { Resources = owner.Resources.Add(acquire.Name) });
        }

        var waiting = new Waiting(position, resource.Holders.Min(holder => _owners.Find(holder.Claim.Owner)!.ExpiresAt) - _now);
        if (!_passesOver || acquire.Ticket != 0)
        {
            return waiting;
        }

        Set(acquire.Name, _resources[acquire.Name].WithPresence(claim, isPresent: acquire.Departs != true));
        return waiting with { PassesOver = true };
    }

    private CoordinationResult ReleaseClaim(Release release, long revision)
    {
        if (_owners.Find(release.Owner)?.UseTicket(release.Ticket) is not { } owner
            || (release.Token > 0 && !HoldsToken(release.Owner, owner, release.Token)))
        {
            return new Done();
        }

        var ended = new LockClaim(release.Owner, release.Ticket);
        var resource = _resources.GetValueOrDefault(release.Name);
        if (release is { Ticket: 0, Token: 0 } && owner.HasReceivedToken && resource?.HeldBy(ended) is not null)
        {
            return new Refused("this owner has received a token: name the token of the grant to release");
        }

        _owners.Set(release.Owner, release.Ticket == 0 ? owner.Retain(_now) : owner);
        if (resource is not null && release.KeepsPlace == true && _passesOver && resource.Waiters.Contains(ended))
        {
            Set(release.Name, resource.WithPresence(ended, isPresent: false));
        }
        else if (resource is not null)
        {
            var remaining = resource.Without(claim => claim == ended, () => NextToken(revision));
            Set(release.Name, remaining);
            UnlinkResource(release.Owner, release.Name, remaining);
        }

        return new Done();
    }

    /// <summary>
    /// Returns a held claim whose owner registered earlier at the same address as the given owner, and must therefore be
    /// dead; null if there is none.
    /// </summary>
    private LockClaim? FindPredecessorClaim(Owner owner, Resource resource) => resource.Holders
        .Select(static holder => holder.Claim)
        .FirstOrDefault(claim => _owners.Find(claim.Owner) is { } other && owner.Supersedes(other));

    private void UnlinkResource(string name, string resourceName, Resource resource)
    {
        if (!resource.IsWantedBy(name) && _owners.Find(name) is { } owner)
        {
            _owners.Set(name, owner with { Resources = owner.Resources.Remove(resourceName) });
        }
    }

    private CoordinationResult SetValue(Proclaim proclaim)
    {
        if (!_resources.TryGetValue(proclaim.Name, out var resource)
            || !resource.Holders.Any(holder => holder.Token == proclaim.Token && !_owners.Find(holder.Claim.Owner)!.IsRevoked))
        {
            return new Expired();
        }

        if (proclaim.Value.Length > _limits.ValueLength)
        {
            return new Refused($"the value has {proclaim.Value.Length} characters: use at most {_limits.ValueLength}");
        }

        var changed = resource.Proclaim(proclaim.Token, proclaim.Value);
        if (RefusalOf(GrowthOf(proclaim.Name, changed)) is { } full)
        {
            return full;
        }

        Set(proclaim.Name, changed);
        return new Done();
    }

    private bool Overflows(Add add) => add.Overflows(_counters.GetValueOrDefault(add.Name));

    private CoordinationResult AddToCounter(Add add)
    {
        if (ValidateName(add.Name) is { } problem)
        {
            return problem;
        }

        if (add.Name.StartsWith(Down.CounterPrefix, StringComparison.Ordinal))
        {
            return new Refused($"the name '{add.Name}' is reserved: use another prefix");
        }

        var current = _counters.GetValueOrDefault(add.Name);
        if (current == 0 && add.Delta != 0 && _counters.Count >= _limits.Counters)
        {
            return new Refused($"there are {_limits.Counters} counters already: set some to 0");
        }

        var value = unchecked(current + add.Delta);
        var growth = ((value == 0 ? 0 : 1) - (current == 0 ? 0 : 1)) * CoordinationQuota.SizeOfEntry(add.Name);
        if (RefusalOf(growth) is { } full)
        {
            return full;
        }

        _usedBytes += growth;
        _counters = value == 0 ? _counters.Remove(add.Name) : _counters.SetItem(add.Name, value);
        return new Counted(value);
    }

    // No quota applies, because a refusal would down a healthy cluster.
    private CoordinationResult RecordDowned(Down down, long revision)
    {
        if (_counters.ContainsKey(NameOf(down.Member)))
        {
            return new Expired();
        }

        var countBefore = _counters.Count;
        _counters = _counters.SetItems(down.Others.Select(other => KeyValuePair.Create(NameOf(other), revision)));
        var downed = _counters.Where(static counter => counter.Key.StartsWith(Down.CounterPrefix, StringComparison.Ordinal));
        var forgotten = downed.OrderByDescending(static counter => counter.Value).Skip(Down.MaxRemembered);
        _counters = _counters.RemoveRange(forgotten.Select(static counter => counter.Key));
        _usedBytes += (_counters.Count - countBefore) * CoordinationQuota.SizeOfEntry(NameOf(0));
        return new Done();

        static string NameOf(ulong member) => $"{Down.CounterPrefix}{member:x16}";
    }

    private void EndOwner(string name, long revision)
    {
        if (_owners.Find(name) is not { } owner)
        {
            return;
        }

        foreach (var held in owner.Resources)
        {
            Set(held, _resources[held].Without(claim => claim.Owner == name, () => NextToken(revision)));
        }

        if (owner.End(_now, revision) is { } remembered)
        {
            _owners.Set(name, remembered);
        }
        else
        {
            _owners.Remove(name);
        }
    }

    private void Set(string name, Resource resource)
    {
        RecordChanges(name, _resources.GetValueOrDefault(name), resource);
        _usedBytes += GrowthOf(name, resource);
        _resources = resource.IsFree ? _resources.Remove(name) : _resources.SetItem(name, resource);
        _ = resource.IsFree ? _names.Remove(name) : _names.Add(name);
    }

    private void RecordChanges(string name, Resource? before, Resource after)
    {
        if (_feed is not null && before is not null && after.Absent.Count > before.Absent.Count)
        {
            _changes.AddRange(after.Absent.Where(claim => !before.Absent.Contains(claim)).Select(LockChanges.Departed));
        }

        if (_feed is null || before?.Holders.SequenceEqual(after.Holders) is true)
        {
            return;
        }

        _changes.Add(LockChanges.HoldersChanged(name));
        if (before is { Waiters.IsEmpty: false })
        {
            // Tokens only rise, so the new holders are those after the last old one.
            var granted = after.Holders.Where(holder => holder.Token > (before.Holders.LastOrDefault()?.Token ?? 0));
            _changes.AddRange(granted.Select(holder => LockChanges.Granted(name, holder)));
        }
    }

    private long GrowthOf(string name, Resource changed) =>
        CoordinationQuota.SizeOf(name, changed) - CoordinationQuota.SizeOf(name, _resources.GetValueOrDefault(name));

    private Refused? RefusalOf(long growth) => growth > 0 && _usedBytes + growth > _limits.Bytes
        ? new Refused(
            $"the request needs {growth} more bytes, but locks and counters use {_usedBytes} of {_limits.Bytes} "
            + "(a fixed limit): release some, or set counters to 0")
        : null;

    /// <summary>Issues the next fencing token: the entry's revision, or the last token plus one if that is higher.</summary>
    private long NextToken(long revision) => _lastToken = Math.Max(_lastToken + 1, revision);

    private Refused? ValidateName(string name) =>
        name.Length is 0 || name.Length > _limits.NameLength
            ? new Refused($"a name has {name.Length} characters: use 1 to {_limits.NameLength}")
            {
                MaxNameLength = _limits.NameLength,
            }
            : null;
}
