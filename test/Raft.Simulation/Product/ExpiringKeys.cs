using Raft.Actors.Node.Services.Clocks;
using Raft.Collections;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>
/// Writes keys with a time to live, and checks them against a model that knows only true time. A key lives for that long after
/// its write, and then stays gone. After a renewal, or below the level of real time, only the time counts in which the group has
/// had a leader, or an election.
/// </summary>
internal sealed class ExpiringKeys(DictionaryService service, RaftClient client)
{
    private const int PairKeyLength = 33_000;

    private static readonly TimeSpan LongTimeToLive = TimeSpan.FromHours(3);

    // Log time counts in whole milliseconds, and a read's estimate adds another rounding.
    private static readonly TimeSpan Rounding = TimeSpan.FromMilliseconds(5);

    // The clocks are compared over the network, and an outage counts only as far as that proves it.
    private static readonly TimeSpan ClockError = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan ClockErrorPerElection = TimeSpan.FromSeconds(0.3);

    private readonly SeededRandom _random = SeededRandom.Stream(service.Cluster.World.Seed, "expiry");
    private readonly ReplicatedDictionary<string, long> _codes = new(client, "codes");
    private readonly ReplicatedDictionary<string, long> _licenses = new(client, "licenses");
    private readonly ReplicatedDictionary<string, long> _pairs = new(client, "pairs");

    // When the content of each backup was first seen, which is after it was taken.
    private readonly Dictionary<object, TimeSpan> _backupTimes = [];
    private readonly HashSet<string> _written = [];
    private HashSet<string> _watched = [];
    private TimeSpan _leaderless;
    private TimeSpan? _leaderlessSince;
    private bool _hasMajorityErred;

    // The birth of the long-lived key, and the end of its write, if it certainly goes by real time.
    private (long Birth, TimeSpan WrittenAt)? _datedLicense;
    private long _undatedLicense;

    private SimulatedCluster Cluster => service.Cluster;

    /// <summary>The time for which the group may have had a leader.</summary>
    private TimeSpan LedTime => Cluster.Now - _leaderless;

    /// <summary>The part of <see cref="LedTime"/> that the measurement in progress may still count as leaderless.</summary>
    private TimeSpan UnsettledTime => Cluster.Now - (_leaderlessSince ?? Cluster.Now);

    /// <summary>Whether a key that is written from now on goes by real time.</summary>
    private bool HasRealTime =>
        service.Group.Replicas.All(static one => one.Node?.Configuration.Level >= GroupLevel.RealTimeExpiry);

    /// <summary>Whether a key that has been written by now may go by real time.</summary>
    private bool MayHaveRealTime => Cluster.Groups.Any(group => Cluster.Library.HasSeen(group, GroupLevel.RealTimeExpiry));

    /// <summary>Whether every majority so far has had a right clock.</summary>
    private bool AreClocksTrusted => !_hasMajorityErred && Cluster.Clocks.SteppedCount switch
    {
        0 => true,
        1 => Cluster.Clocks.Recoveries == 0
            && !service.Group.Replicas.Any(static one => one.Node?.Configuration.Voters.Length == 1),
        _ => false,
    };

    public void Start()
    {
        Cluster.Spawn(MeasureLeaderlessTimeAsync);
        Cluster.Spawn(CheckLongLivedKeyAsync);
        Cluster.Spawn(CheckPairsAsync);
        Cluster.Spawn(async () =>
        {
            while (!await Cluster.TryAsync(WatchAsync()))
            {
                await Cluster.PauseAsync();
            }
        });
        Cluster.Spawn(async () =>
        {
            while (!Cluster.IsHealed)
            {
                await FollowKeyAsync($"code-{Cluster.NextNumber()}", TimeSpan.FromSeconds(_random.Pick(0.3, 1, 4)));
                await Cluster.PauseAsync();
            }
        });
    }

    public void OnBackupRead(BackupFile backup) => _backupTimes.TryAdd(backup.Lists, Cluster.Now);

    /// <summary>Checks, in a healthy group, that all outages and restores have counted for the long-lived key.</summary>
    public async Task CheckOutagesAsync()
    {
        var start = Cluster.Now;
        var read = await _licenses.GetAsync("license");
        if (read is null || _datedLicense is not var (birth, writtenAt) || read.Value != birth || Cluster.Clocks.HaveStepped)
        {
            return;
        }

        var excess = read.TimeToLive - (LongTimeToLive - (start - writtenAt));
        if (excess > ClockError + (ClockErrorPerElection * (service.Group.Elections + service.Rewinds.Count)))
        {
            Cluster.Report($"an outage has not counted for a key; it has {excess} too much left");
        }
    }

    public string? FindUnfinished() => _watched.FirstOrDefault() is { } key
        ? $"a key has not expired, or a watch has missed its expiry; {key}"
        : null;

    private async Task FollowKeyAsync(string key, TimeSpan timeToLive)
    {
        var start = Cluster.Now;
        var validUntil = LedTime + timeToLive;
        var unsettled = UnsettledTime;
        var isDated = HasRealTime;
        _written.Add(key);
        if (!await service.TryCallAsync(() => _codes.SetAsync(key, 0, timeToLive)))
        {
            return;
        }

        // Until a renewal, an outage may count. A leader that is elected after the deadline must know that it has passed.
        var writtenUntil = MayHaveRealTime ? start + timeToLive : (TimeSpan?)null;
        var deadline = isDated ? Cluster.Now + timeToLive + ClockError : TimeSpan.MaxValue;
        var isGone = false;
        var renewals = _random.Next(4);
        while (!Cluster.IsHealed && !IsRewoundSince(start))
        {
            // A renewal often meets the command that expires its key.
            var isRacing = renewals > 0 && _random.Chance(0.5) && validUntil > LedTime;
            await Cluster.DelayAsync(isRacing ? validUntil - LedTime : timeToLive * _random.Fraction() / 2);
            var sentAt = LedTime;
            var unsettledAtSend = UnsettledTime;
            var isRenewal = renewals-- > 0;
            var mustBeGone = Cluster.Now > deadline && FindLeaderlessState() is not null;
            deadline = isRenewal && !mustBeGone ? TimeSpan.MaxValue : deadline;
            var exists = false;
            if (!await service.TryCallAsync(async () => exists = await (isRenewal ? RenewAsync() : ExistsAsync()))
                || IsRewoundSince(start))
            {
                continue;
            }

            if (mustBeGone)
            {
                Cluster.Coverage.Add("key expired in an outage");
            }

            var isEarly = writtenUntil is { } end ? Cluster.Now < end && AreClocksTrusted : LedTime < validUntil - unsettled;
            if (exists && isGone)
            {
                Cluster.Report($"an expired key has come back; {key}");
            }
            else if (exists && mustBeGone && !Cluster.Clocks.HaveStepped)
            {
                Cluster.Report($"a key outlived an outage; {key}");
            }
            else if (!exists && isEarly)
            {
                Cluster.Report($"a key expired early; {key} had {(validUntil - LedTime).TotalSeconds} s left");
            }
            else if (!exists && isGone)
            {
                Cluster.Coverage.Add("key expired");
                return;
            }

            isGone = !exists;
            if (exists && isRenewal)
            {
                validUntil = sentAt + timeToLive;
                unsettled = unsettledAtSend;
                writtenUntil = null;
            }
        }

        Task<bool> RenewAsync() => _codes.TryRenewAsync(key, timeToLive);

        async Task<bool> ExistsAsync() => await _codes.GetAsync(key) is not null;
    }

    /// <summary>Checks the time left of a key that outlives the run, and so is in its backups. Its value is its birth.</summary>
    private async Task CheckLongLivedKeyAsync()
    {
        while (!Cluster.IsHealed)
        {
            await Cluster.DelayAsync(TimeSpan.FromSeconds(1));
            var start = Cluster.Now;
            Versioned<long>? read = null;
            if (!await service.TryCallAsync(async () => read = await _licenses.GetAsync("license")))
            {
                continue;
            }

            if (read is null)
            {
                await AddLicenseAsync();
                continue;
            }

            // After a renewal, or below the level of real time, the time from a backup to its restore does not count.
            var age = Cluster.Now - new TimeSpan(read.Value);
            var mayBeDated = read.Value != _undatedLicense;
            if (service.Rewinds is [.., { Restored: { } content } restore] && restore.End < start
                && _backupTimes.TryGetValue(content, out var backupAt) && read.Value < backupAt.Ticks && backupAt < restore.Start)
            {
                Cluster.Coverage.Add("expiring key restored");
                age -= mayBeDated ? TimeSpan.Zero : restore.Start - backupAt;
            }

            var minimum = mayBeDated && !AreClocksTrusted ? TimeSpan.Zero : LongTimeToLive - age - Rounding;
            if (read.TimeToLive is not { } left || left > LongTimeToLive || left < minimum)
            {
                Cluster.Report($"a key has the wrong time left; {read.TimeToLive} of {LongTimeToLive} at the age of {age}");
            }

            if (_random.Chance(0.1))
            {
                await service.TryCallAsync(() => UpdateLicenseAsync(read));
            }
        }
    }

    private async Task AddLicenseAsync()
    {
        var birth = Cluster.Now.Ticks;
        var isDated = HasRealTime;
        var isAdded = false;
        await service.TryCallAsync(async () => isAdded = await _licenses.TryAddAsync("license", birth, LongTimeToLive));
        _datedLicense = isAdded && isDated ? (birth, Cluster.Now) : _datedLicense;
        _undatedLicense = isAdded && !MayHaveRealTime ? birth : _undatedLicense;
        if (isAdded && Cluster.World.Seed % 3 == 0)
        {
            _datedLicense = null;
            await service.TryCallAsync(() => RenewLicenseAsync(birth));
        }
    }

    /// <summary>Renews the long-lived key, and then changes its value, so that a backup shows the renewal.</summary>
    private async Task RenewLicenseAsync(long birth)
    {
        if (await _licenses.TryRenewAsync("license", LongTimeToLive) && await _licenses.GetAsync("license") is { } read
            && read.Value == birth && await _licenses.TryUpdateAsync("license", birth + 1, read.Version, keepTimeToLive: true)
            && !IsRewoundSince(new TimeSpan(birth)))
        {
            _undatedLicense = birth + 1;
        }
    }

    /// <summary>Rewrites the long-lived key, which must keep its time, or else refuse the write.</summary>
    private async Task UpdateLicenseAsync(Versioned<long> read)
    {
        if (!HasRealTime || _random.Chance(0.5))
        {
            await _licenses.TryUpdateAsync("license", read.Value, read.Version, keepTimeToLive: true);
            return;
        }

        try
        {
            if (await _licenses.TryUpdateAsync("license", read.Value, read.Version))
            {
                Cluster.Report("a conditional write made a key permanent without saying so; license");
            }
        }
        catch (RaftRequestException refused) when (refused.Failure is InvalidRequest)
        {
            Cluster.Coverage.Add("write without a time refused");
        }
    }

    /// <summary>
    /// Writes two keys with one time, which are so large that two commands delete them. At the newest level they still disappear
    /// together, for reads and for conditions.
    /// </summary>
    private async Task CheckPairsAsync()
    {
        var timeToLive = TimeSpan.FromSeconds(0.5);
        while (!Cluster.IsHealed)
        {
            await Cluster.DelayAsync(TimeSpan.FromSeconds(_random.Pick(3, 15)));
            var start = Cluster.Now;
            var number = Cluster.NextNumber();
            var first = $"{number}-1".PadRight(PairKeyLength);
            var second = $"{number}-2".PadRight(PairKeyLength);
            var leader = service.Group.Leader?.Node;
            if (leader is not { } node || node.Configuration.Level < GroupLevel.ExactExpiry
                || !await service.TryCallAsync(() => _pairs.TryCommitAsync(pair => pair
                    .Set(first, 0, timeToLive: timeToLive).Set(second, 0, timeToLive: timeToLive))))
            {
                continue;
            }

            await Cluster.DelayAsync(start + timeToLive - Cluster.Now is { Ticks: > 0 } left ? left : TimeSpan.Zero);
            var isRead = _random.Chance(0.5);
            var isGone = false;
            for (var attempt = 0; attempt < 20 && !isGone; attempt++)
            {
                await service.TryCallAsync(async () => isGone = await (isRead ? ReadPairAsync() : RequirePairAsync()));
            }

            async Task<bool> ReadPairAsync()
            {
                var keys = (await _pairs.GetAllAsync()).Value;
                return Judge(keys.ContainsKey(first), keys.ContainsKey(second));
            }

            // A session applies its commands in order, so the second is not earlier than the first.
            async Task<bool> RequirePairAsync()
            {
                var isFirstAbsent = _pairs.TryCommitAsync(pair => pair.Require(first, 0));
                var isSecondAbsent = _pairs.TryCommitAsync(pair => pair.Require(second, 0));
                await Task.WhenAll(isFirstAbsent, isSecondAbsent);
                return await isFirstAbsent && Judge(hasFirst: false, !await isSecondAbsent);
            }

            bool Judge(bool hasFirst, bool hasSecond)
            {
                // The leader's level may not have been committed.
                var isExact = service.Group.Replicas.All(static one => one.Node?.Configuration.Level >= GroupLevel.ExactExpiry);
                if (hasFirst != hasSecond && isExact && !IsRewoundSince(start))
                {
                    Cluster.Report($"a key outlived its time; one of pair {number} is absent, and the other is not");
                }

                return !hasFirst;
            }
        }
    }

    /// <summary>Follows the keys. Nobody removes one, so each removal is an expiry.</summary>
    private async Task WatchAsync()
    {
        var all = await _codes.GetAllAsync();
        _watched = [.. all.Value.Keys];

        // The read leaves out an overdue key, whose deletion follows.
        var mayBeOverdue = _written.Except(_watched).ToHashSet();
        await foreach (var change in _codes.WatchAfterAsync(all.Version))
        {
            var wasOverdue = mayBeOverdue.Remove(change.Key);
            var isNews = change.IsRemoved ? _watched.Remove(change.Key) || wasOverdue : _watched.Add(change.Key);
            if (!isNews || change.IsExpired != change.IsRemoved)
            {
                Cluster.Report($"a watch reports an expiry wrongly; {change}");
            }
        }
    }

    private async Task MeasureLeaderlessTimeAsync()
    {
        // The next leader counts some seconds of an outage, from the last message of the previous one, which may have been slow.
        var outageStart = Cluster.Now;
        while (!Cluster.IsHealed)
        {
            var start = Cluster.Now;
            var before = FindLeaderlessState();
            _hasMajorityErred = !AreClocksTrusted;
            _leaderlessSince = before is null ? null : start;
            await Cluster.PauseAsync();
            _leaderlessSince = null;
            if (before is null || before != FindLeaderlessState())
            {
                outageStart = Cluster.Now;
            }
            else if (start - outageStart > 2 * UnrecordedTime.MaxWithoutLeader)
            {
                _leaderless += Cluster.Now - start;
            }
        }
    }

    // Every new leader changes the result. A deposed leader's entries may still be committed, so it counts too.
    private (ReplicaGroup, int)? FindLeaderlessState() =>
        service.Group.Replicas.Any(static one => one.Node?.Role == RaftRole.Leader)
            ? null
            : (service.Group, service.Group.Elections);

    private bool IsRewoundSince(TimeSpan time) => service.Rewinds.Exists(rewind => rewind.End >= time);
}
