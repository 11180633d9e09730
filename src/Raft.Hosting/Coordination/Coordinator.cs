using Raft.Actors.StateMachine;
using Raft.Coordination.Messages;
using Raft.Coordination.State;

namespace Raft.Coordination;

/// <summary>
/// The state machine of locks, leases, elections, semaphores and counters. Each grant has a fencing token that is higher than all
/// before it (Hazelcast's FencedLock, Chubby's sequencer). Owners expire by the time in the log, which no step of a wall clock
/// moves; their permits go to the next in line, in the order in which they came.
/// </summary>
/// <param name="limits">The bounds on its memory; null: the defaults.</param>
public sealed class Coordinator(CoordinationLimits? limits = null) : IStateMachine, ITimedStateMachine, IRestoreObserver
{
    // Tokens after an import go on from the time, in microseconds: so many are not given out in it.
    private const long TokensPerMillisecond = 1000;

    // It concerns nobody, and every command ends those whose time is over.
    private static readonly byte[] TimePasses = CoordinationJson.Write(new KeepAlive(string.Empty));

    private readonly CoordinationLimits _limits = limits ?? new CoordinationLimits();
    private OwnerTable _owners = new();
    private ImmutableSortedDictionary<string, Resource> _resources = CoordinationState.Empty.Resources;
    private ImmutableSortedDictionary<string, long> _counters = CoordinationState.Empty.Counters;
    private long _now;
    private long _logTime;
    private long _lastToken;

    // By the latest restore. An import leaves its locks to those who have them.
    private CoordinationState _replaced = CoordinationState.Empty;

    /// <summary>An owner that has died is to end in time, also where nobody asks for anything.</summary>
    public TimedCommand? Next => _owners.NextExpiry is { } expiry
        ? new TimedCommand(_logTime + Math.Max(0, expiry - _now), TimePasses)
        : null;

    /// <summary>Applies a <see cref="CoordinationCommand"/>, as bytes.</summary>
    public object? Apply(in Command command)
    {
        // Where a state of another group was restored by hand, the group's time may be less. This one goes on all the same.
        _now += Math.Max(0, command.LogTime - _logTime);
        _logTime = command.LogTime;
        while (_owners.NextExpired(_now) is { } expired)
        {
            End(expired, command.Index);
        }

        return CoordinationJson.Write(Answer(CoordinationJson.ReadCommand(command.Bytes.Span), command.Index));
    }

    /// <summary>Answers a <see cref="CoordinationQuery"/>, as bytes.</summary>
    public object? Query(object query)
    {
        var bytes = query as ReadOnlyMemory<byte>? ?? throw new ArgumentException("A query is bytes", nameof(query));
        return CoordinationJson.Answer(bytes.Span, name => _resources.GetValueOrDefault(name) is { } held
            ? new ResourceInfo(held.Holders, held.Line)
            : new ResourceInfo([], []));
    }

    /// <inheritdoc />
    public IStateMachineSnapshot TakeSnapshot() => new CoordinationSnapshot(State);

    /// <inheritdoc />
    public IStateMachineRestore BeginRestore() => new CoordinationRestore(state => (_replaced, State) = (State, state));

    /// <inheritdoc />
    public void OnRestored(long index) => _replaced = CoordinationState.Empty;

    /// <summary>
    /// A lock's present holder goes on counting on it, so the lock stays where it is; only the counters are those of the backup.
    /// A group that was lost may have given out higher tokens after the backup. The protected resources would refuse the new
    /// holders, or take two for one.
    /// </summary>
    /// <param name="timestamp">When the state was imported.</param>
    public void OnImported(long timestamp)
    {
        var lastToken = Math.Max(Math.Max(_lastToken, _replaced.LastToken), timestamp * TokensPerMillisecond);
        if (!_replaced.Owners.IsEmpty)
        {
            State = _replaced with { Counters = _counters };
        }

        _lastToken = lastToken;
    }

    private CoordinationState State
    {
        get => new(_now, _logTime, _lastToken, _owners.All, _resources, _counters);
        set
        {
            (_now, _logTime, _lastToken) = (value.Now, value.LogTime, value.LastToken);
            (_resources, _counters) = (value.Resources, value.Counters);
            _owners = new OwnerTable(value.Owners);
        }
    }

    private CoordinationAnswer Answer(CoordinationCommand? command, long index) => command switch
    {
        Enter enter => Begin(enter, index),
        KeepAlive keep => Renew(keep),
        Leave leave => Leave(leave, index),
        Acquire acquire => TryAcquire(acquire, index),
        Release release => GiveBack(release, index),
        Proclaim proclaim => Note(proclaim),
        Add add => Count(add),
        _ => new Refused("these bytes are no command of this version: send what CoordinationClient sends"),
    };

    private CoordinationAnswer Begin(Enter enter, long index)
    {
        var longest = (long)_limits.TimeToLive.TotalMilliseconds;
        if (enter.TimeToLive <= 0 || enter.TimeToLive > longest)
        {
            return new Refused($"timeToLive = {enter.TimeToLive}: use 1 to {longest} milliseconds");
        }

        if (_owners.Find(enter.Owner) is { } known)
        {
            known = known.Enter(_now, enter.TimeToLive);
            _owners.Set(enter.Owner, known);
            return new Entered(known.TimeToLive, known.BegunAt);
        }

        if ((ProblemOfName(enter.Owner) ?? (enter.Address is { } address ? ProblemOfName(address) : null)) is { } problem)
        {
            return problem;
        }

        if (_owners.Count >= _limits.Owners)
        {
            _owners.MakeRoom();
        }

        if (_owners.Count >= _limits.Owners)
        {
            return new Refused($"{_limits.Owners} owners live already: have some leave");
        }

        _owners.Set(enter.Owner, Owner.Begin(_now, enter.TimeToLive, index, enter.Address));
        return new Entered(enter.TimeToLive, index);
    }

    private CoordinationAnswer Renew(KeepAlive keep)
    {
        if (Find(keep.Owner, keep.Life) is not { } owner || (keep.Token > 0 && !Has(keep.Owner, owner, keep.Token)))
        {
            return new Expired();
        }

        _owners.Set(keep.Owner, owner.Renew(_now));
        return new KeptAlive(owner.TimeToLive);
    }

    private Done Leave(Leave leave, long index)
    {
        if (Find(leave.Owner, leave.Life) is not null)
        {
            End(leave.Owner, index);
        }

        return new Done();
    }

    /// <summary>An owner in the life that a command means; null if that is over.</summary>
    private Owner? Find(string name, long life) =>
        _owners.Find(name) is { } owner && (life == 0 || life == owner.BegunAt) ? owner : null;

    private bool Has(string name, Owner owner, long token) => owner.Resources.Any(
        resource => _resources[resource].Holders.Any(holder => holder.Token == token && holder.Claim.Owner == name));

    private CoordinationAnswer TryAcquire(Acquire acquire, long index)
    {
        if (Find(acquire.Owner, acquire.Life) is not { } owner)
        {
            return new Expired();
        }

        // After any answer the same message may come once more, later than the claim's end.
        var isNew = acquire.Ticket == 0 || acquire.Ticket > owner.LastTicket;
        owner = acquire.Ticket == 0 ? owner.Remember(_now) : owner.Use(acquire.Ticket);
        _owners.Set(acquire.Owner, owner);
        if (acquire.Permits <= 0 || acquire.Permits > _limits.PermitsPerResource)
        {
            return new Refused($"permits = {acquire.Permits}: use 1 to {_limits.PermitsPerResource}");
        }

        var longest = (long)_limits.TimeToLive.TotalMilliseconds;
        if (acquire.TimeToLive > longest)
        {
            return new Refused($"timeToLive = {acquire.TimeToLive}: use 1 to {longest} milliseconds");
        }

        if (ProblemOfName(acquire.Name) is { } problem)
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

        if (resource.Permits != acquire.Permits)
        {
            return new Refused(
                $"permits = {acquire.Permits}: '{acquire.Name}' has {resource.Permits}, as long as anybody holds it");
        }

        var claim = new Claim(acquire.Owner, acquire.Ticket);
        if (resource.HeldBy(claim) is { } held)
        {
            if (acquire.Ticket > 0)
            {
                return new Granted(held.Token);
            }

            var another = NextToken(index);
            Set(acquire.Name, resource.GrantAgain(claim, another));
            _owners.Set(acquire.Owner, owner.Take(_now, acquire.TimeToLive));
            return new Granted(another);
        }

        var place = resource.Line.IndexOf(claim);
        if (place < 0 && !isNew)
        {
            return new Outdated();
        }

        if (place < 0 && acquire.Life > 0 && HolderBefore(owner, resource) is { } dead)
        {
            resource = resource.Vacate(dead);
            Forget(dead.Owner, acquire.Name, resource);
        }

        if (place < 0 && resource.HasRoom)
        {
            var token = NextToken(index);
            Set(acquire.Name, resource.Grant(claim, token));
            owner = acquire.Ticket == 0 ? owner.Take(_now, acquire.TimeToLive) : owner;
            _owners.Set(acquire.Owner, owner with { Resources = owner.Resources.Add(acquire.Name) });
            return new Granted(token);
        }

        if (place < 0)
        {
            if (!acquire.IsWaiting)
            {
                return new Held(resource.Holders[0].Claim.Owner);
            }

            if (resource.Line.Length >= _limits.WaitingPerResource)
            {
                return new Refused($"{_limits.WaitingPerResource} owners wait for '{acquire.Name}' already: try later");
            }

            place = resource.Line.Length;
            Set(acquire.Name, resource.Queue(claim));
            _owners.Set(acquire.Owner, owner with { Resources = owner.Resources.Add(acquire.Name) });
        }

        return new Waiting(place, resource.Holders.Min(holder => _owners.Find(holder.Claim.Owner)!.ExpiresAt) - _now);
    }

    private CoordinationAnswer GiveBack(Release release, long index)
    {
        if (_owners.Find(release.Owner)?.Use(release.Ticket) is not { } owner
            || (release.Token > 0 && !Has(release.Owner, owner, release.Token)))
        {
            return new Done();
        }

        var ended = new Claim(release.Owner, release.Ticket);
        var resource = _resources.GetValueOrDefault(release.Name);
        if (release is { Ticket: 0, Token: 0 } && owner.Tokens > 1 && resource?.HeldBy(ended) is not null)
        {
            return new Refused("this owner has asked more than once: name the token that you mean");
        }

        _owners.Set(release.Owner, release.Ticket == 0 ? owner.Remember(_now) : owner);
        if (resource is not null)
        {
            var left = resource.Without(claim => claim == ended, () => NextToken(index));
            Set(release.Name, left);
            Forget(release.Owner, release.Name, left);
        }

        return new Done();
    }

    /// <summary>The claim of the owner that was at an address before this one, and is dead therefore.</summary>
    private Claim? HolderBefore(Owner owner, Resource resource) => resource.Holders
        .Select(static holder => holder.Claim)
        .FirstOrDefault(claim => _owners.Find(claim.Owner) is { } other && owner.Succeeds(other));

    private void Forget(string name, string resourceName, Resource resource)
    {
        if (!resource.IsWantedBy(name) && _owners.Find(name) is { } owner)
        {
            _owners.Set(name, owner with { Resources = owner.Resources.Remove(resourceName) });
        }
    }

    private CoordinationAnswer Note(Proclaim proclaim)
    {
        if (!_resources.TryGetValue(proclaim.Name, out var resource)
            || !resource.Holders.Any(holder => holder.Token == proclaim.Token))
        {
            return new Expired();
        }

        if (proclaim.Value.Length > _limits.ValueLength)
        {
            return new Refused($"the value has {proclaim.Value.Length} characters: use at most {_limits.ValueLength}");
        }

        Set(proclaim.Name, resource.Proclaim(proclaim.Token, proclaim.Value));
        return new Done();
    }

    private CoordinationAnswer Count(Add add)
    {
        if (ProblemOfName(add.Name) is { } problem)
        {
            return problem;
        }

        var known = _counters.GetValueOrDefault(add.Name);
        if (known == 0 && add.Delta != 0 && _counters.Count >= _limits.Counters)
        {
            return new Refused($"there are {_limits.Counters} counters already: set some to 0");
        }

        var value = unchecked(known + add.Delta);
        _counters = value == 0 ? _counters.Remove(add.Name) : _counters.SetItem(add.Name, value);
        return new Counted(value);
    }

    private void End(string name, long index)
    {
        if (_owners.Find(name) is not { } owner)
        {
            return;
        }

        foreach (var held in owner.Resources)
        {
            Set(held, _resources[held].Without(claim => claim.Owner == name, () => NextToken(index)));
        }

        if (owner.End(_now, index) is { } remembered)
        {
            _owners.Set(name, remembered);
        }
        else
        {
            _owners.Remove(name);
        }
    }

    private void Set(string name, Resource resource) =>
        _resources = resource.IsFree ? _resources.Remove(name) : _resources.SetItem(name, resource);

    /// <summary>The entry's index, or one more than the last where that is higher.</summary>
    private long NextToken(long index) => _lastToken = Math.Max(_lastToken + 1, index);

    private Refused? ProblemOfName(string name) =>
        name.Length is 0 || name.Length > _limits.NameLength
            ? new Refused($"a name has {name.Length} characters: use 1 to {_limits.NameLength}")
            : null;
}
