using Raft.Locks;
using Raft.Locks.Client;
using Raft.Locks.Messages;
using Raft.Simulation.Clients;

namespace Raft.Simulation.Product;

/// <summary>Locks that two processes compete for, and sometimes hold for longer than their time to live.</summary>
internal sealed class LockService(SimulatedCluster cluster, string name) : Service(cluster, name)
{
    private const int Locks = 3;

    private static readonly TimeSpan TimeToLive = TimeSpan.FromSeconds(10);

    private readonly List<CoordinationClient> _clients = [];
    private readonly List<IssuedNumbers> _tokens = [];
    private readonly List<(int Caller, HeldResource Resource, TimeSpan RequestedAt)> _held = [];
    private readonly TimeSpan[] _acquiredAt = new TimeSpan[Locks];
    private LockRelay? _relay;

    public override string? FindStalled(TimeSpan since) => _acquiredAt.Min() < since
        ? "a lock that nobody holds cannot be acquired"
        : _relay!.FindStalled() ?? base.FindStalled(since);

    /// <summary>Lets the release of an owner's first grant arrive after its second, as through a slow HTTP server.</summary>
    public override async Task CheckRareCallsAsync()
    {
        const string Late = "late-release";
        var group = new CoordinationGroup(Admin);
        var acquire = new Acquire(Late, Late, 0);
        await SendAsync(new Enter(Late, (long)TimeSpan.FromMinutes(1).TotalMilliseconds));
        var first = (Granted)await SendAsync(acquire);
        var second = (Granted)await SendAsync(acquire);
        await SendAsync(new Release(Late, Late, 0, first.Token));
        if ((await group.InspectAsync(new(Late), default)).Holders is not [var holder] || holder.Token != second.Token)
        {
            Cluster.Report($"a late release has ended a later hold; tokens {first.Token} and {second.Token}");
        }

        await SendAsync(new Leave(Late));

        Task<CoordinationResult> SendAsync(CoordinationCommand command) => group.ApplyAsync(command, TimeToLive, default);
    }

    protected override IStateMachine NewMachine(Replica? replica, ChangeFeed feed) => new Coordinator(feed);

    protected override void StartClients()
    {
        _tokens.AddRange(Enumerable.Range(0, Locks).Select(_ => new IssuedNumbers(Cluster, "fencing token")));
        _clients.AddRange(Enumerable.Range(0, Callers).Select(_ => StartOwner()));
        var abandoning = new CoordinationGroup(Connect(ClientSettings));
        Cluster.Spawn(() => AbandonRepeatedlyAsync(abandoning));
        _relay = new LockRelay(this, StartOwner(), [StartOwner(), StartOwner()]);
        _relay.Start();
    }

    protected override async Task<bool> CallAsync(int caller)
    {
        var number = Cluster.IsHealed ? Array.IndexOf(_acquiredAt, _acquiredAt.Min()) : Random.Next(Locks);
        var lockName = $"lock-{number}";
        var start = Cluster.Now;
        var wait = TimeSpan.FromSeconds(Random.Pick(0, 0.5));
        if (_held.Exists(one => one.Caller == caller && one.Resource.Name == lockName)
            || await _clients[caller].AcquireAsync(lockName, wait) is not { } resource)
        {
            return false;
        }

        _tokens[number].Record(resource.Token, start);
        _acquiredAt[number] = start;
        _held.Add((caller, resource, start));
        Cluster.Spawn(() => HoldAsync(resource));
        return true;
    }

    protected override object QueryOf(KeyHistory key) => throw new NotSupportedException("locks have no keys");

    protected override long[] Decode(object result) => throw new NotSupportedException("locks have no keys");

    private CoordinationClient StartOwner() => new(
        new CoordinationGroup(Connect(ClientSettings)), new() { TimeToLive = TimeToLive },
        ((ClientProcess)Cluster.Time).HostLocks($"locks-{Cluster.NextNumber()}", () => $"owner-{Cluster.NextNumber()}"));

    private async Task AbandonRepeatedlyAsync(CoordinationGroup group)
    {
        while (!Cluster.IsHealed)
        {
            await Cluster.PauseAsync();
            if (!IsClosed)
            {
                await CountAsync(AbandonAsync(group, $"abandoned-{Cluster.NextNumber()}"));
            }
        }
    }

    /// <summary>Acquires a lock for a process that is cut off at once, and so neither renews nor releases it.</summary>
    private async Task AbandonAsync(CoordinationGroup group, string lockName)
    {
        var start = Cluster.Now;
        var enter = new Enter(lockName, (long)TimeToLive.TotalMilliseconds);
        if (await group.ApplyAsync(enter, TimeToLive, default) is Entered
            && await group.ApplyAsync(new Acquire(lockName, lockName, 0), TimeToLive, default) is Granted)
        {
            Cluster.Spawn(() => CheckTimeToLiveAsync(group, lockName, start));
            await Cluster.UntilAsync(() => IsClosed, TimeToLive / 2);
        }
    }

    /// <summary>Checks that a grant lasts for its time to live, and for another one if it survives a recovery.</summary>
    private async Task CheckTimeToLiveAsync(CoordinationGroup group, string lockName, TimeSpan start)
    {
        var heldAt = start;
        while (true)
        {
            await Cluster.DelayAsync(TimeSpan.FromSeconds(1));
            var readAt = Cluster.Now;
            var read = group.InspectAsync(new(lockName), default);
            if (!await Cluster.TryAsync(read))
            {
                continue;
            }

            if ((await read).Holders.Count == 0)
            {
                break;
            }

            heldAt = readAt;
        }

        var renewedAt = Group.RecoveredOfflineAt is { } recovery && recovery > start ? recovery : start;
        if (Cluster.Now < renewedAt + TimeToLive && !Rewinds.Exists(rewind => rewind.End >= heldAt))
        {
            Cluster.Report($"a lock expired early; {lockName} was valid until {(renewedAt + TimeToLive).TotalSeconds} s");
        }
    }

    private async Task HoldAsync(HeldResource resource)
    {
        var until = Cluster.Now + (Random.Chance(0.2) ? 3 * TimeToLive : TimeSpan.FromSeconds(Random.Fraction()));
        do
        {
            CheckExclusive(resource.Name);
            await Cluster.PauseAsync();
        }
        while (Cluster.Now < until && resource.IsHeld && !Cluster.IsHealed);

        await resource.DisposeAsync();
        _held.RemoveAll(one => one.Resource == resource);
    }

    // A holder whose grant was lost in a rewind learns of it within its time to live. Until then only its token protects.
    private void CheckExclusive(string lockName)
    {
        if (_held.FindAll(one => one.Resource.Name == lockName && one.Resource.IsHeld) is [var first, var second]
            && !Rewinds.Exists(rewind => rewind.End >= first.RequestedAt && rewind.End >= Cluster.Now - TimeToLive))
        {
            Cluster.Report($"two processes hold one lock; tokens {first.Resource.Token} and {second.Resource.Token}");
        }
    }
}
