using Raft.Locks;
using Raft.Locks.Client;
using Raft.Locks.Messages;
using Raft.Simulation.Groups;
using Raft.Simulation.Registers;
using Raft.TestKit.World;

namespace Raft.Simulation.Clients;

/// <summary>
/// The simulated connection from one process's coordination client to the Raft group. It retries a command without a session
/// until one attempt gets a response, so the other attempts may also be applied, possibly late.
/// </summary>
internal sealed class LockGroup(
    SimulatedWorld world, ClientProcess process, RequestSender caller, History history, Swarm swarm, SeededRandom random)
    : ICoordinationGroup
{
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMilliseconds(20);

    // Some processes duplicate their commands. The duplicate arrives late, possibly after the process has died and the group
    // has removed it as a lock owner.
    private readonly double _duplicateRate = random.Pick(0, 0.5);
    private readonly TimeSpan _duplicateDelay = random.Between(TimeSpan.Zero, swarm.Load.LockTimeToLive * 2);

    // The attempt timeout exceeds the usual response time, because every retried renewal that is applied would extend the
    // lock owner's time to live again.
    private readonly TimeSpan _attemptTimeout = swarm.Load.LockTimeToLive * 0.3;

    private readonly Dictionary<string, TimeSpan> _renewals = [];

    // A request that is in flight when its client stops may arrive after the owner has left.
    private readonly HashSet<string> _leaving = [];

    /// <summary>Called when a time to live has passed since the process sent its last acknowledged renewal.</summary>
    public Action? RenewalsLapsed { get; set; }

    /// <summary>Whether the process is partitioned from the group in both directions.</summary>
    public bool IsPartitioned { get; set; }

    /// <summary>The delay added to each response on top of the network's latency.</summary>
    public TimeSpan ResponseDelay { get; set; }

    public async Task<CoordinationResult> ApplyAsync(
        CoordinationCommand command, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var sent = world.Elapsed;
        var sentByOwnClock = process.GetTimestamp();
        if (command is Leave leave)
        {
            _leaving.Add(leave.Owner);
        }

        var applied = (Applied)await AskAsync(Next, timeout, cancellationToken).ConfigureAwait(false);
        if (command is not KeepAlive && random.Chance(_duplicateRate))
        {
            world.Schedule(_duplicateDelay, null, () => caller.Ask(Next(), swarm.Load.FollowsHintRate, static _ => { }));
        }

        var response = CoordinationJson.ReadResult(((ReadOnlyMemory<byte>)applied.Result!).Span);
        CheckNotExpiredEarly(command, response, sent);
        var remaining = swarm.Load.LockTimeToLive - process.GetElapsedTime(sentByOwnClock);
        if (response is KeptAlive && remaining > TimeSpan.Zero)
        {
            process.After(remaining + TimeSpan.FromMilliseconds(1), NotifyIfLapsed);
        }

        return response;

        void NotifyIfLapsed()
        {
            if (_renewals.Values.Max() == sent && process.GetElapsedTime(sentByOwnClock) >= swarm.Load.LockTimeToLive)
            {
                RenewalsLapsed?.Invoke();
            }
        }

        Apply Next() => new(LockTable.ToBytes(history.NextId(), command));
    }

    public async Task<(ReadOnlyMemory<byte> Result, long Revision)> ReadAsync(
        CoordinationQuery query, CancellationToken cancellationToken)
    {
        ReadOnlyMemory<byte> bytes = CoordinationJson.Write(query);
        var read = (ReadResult)await AskAsync(() => new Read(bytes), TimeSpan.FromSeconds(5), cancellationToken)
            .ConfigureAwait(false);
        return ((ReadOnlyMemory<byte>)read.Result!, read.Revision);
    }

    /// <summary>Fails as a server without the changes does. The product simulation's lock groups have them.</summary>
    public Task<ChangesRead> PollAsync(byte[] key, long after, CancellationToken cancellationToken) =>
        throw new RaftRequestException(new InvalidRequest("this server's state machine does not publish changes"));

    /// <summary>
    /// Checks that a lock owner does not expire before its time to live has elapsed on the leaders' monotonic clocks,
    /// regardless of wall clocks.
    /// </summary>
    private void CheckNotExpiredEarly(CoordinationCommand command, CoordinationResult response, TimeSpan sent)
    {
        var owner = (command as Enter)?.Owner ?? (command as KeepAlive)?.Owner ?? (command as Acquire)?.Owner;
        if (command is KeepAlive { Token: > 0 })
        {
            // For a renewal that names a fencing token, Expired may also mean that another request has given the owner a
            // different token.
            return;
        }

        if (command is Acquire { EnterFor: not null })
        {
            // Here Expired means that the group's level is too low.
            if (response is not Expired)
            {
                _renewals[owner!] = sent;
            }
        }
        else if (response is Entered or KeptAlive)
        {
            _renewals[owner!] = sent;
        }
        else if (response is Expired && owner is not null && !_leaving.Contains(owner))
        {
            var (sinceRenewal, timeToLive) =
                ((world.Elapsed - _renewals[owner]) * (1 + swarm.ClockDrift), swarm.Load.LockTimeToLive);
            if (sinceRenewal + TimeSpan.FromMilliseconds(2) < timeToLive)
            {
                history.Report(
                    $"{owner} was reported as expired {sinceRenewal} after its last renewal, "
                        + $"but its time to live is {timeToLive}");
            }
        }
    }

    /// <summary>Retries a request until any attempt gets a response, however late it arrives.</summary>
    private async Task<object> AskAsync(Func<IRaftRequest> next, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var completion = new TaskCompletionSource<object>();
        var startedAt = process.GetTimestamp();
        for (var attempts = 1; ; attempts++)
        {
            var failed = new TaskCompletionSource();
            Send(next(), response =>
            {
                if (response is RaftFailure)
                {
                    process.After(PauseAfterFailure, () => failed.TrySetResult());
                }
                else
                {
                    completion.TrySetResult(response);
                }
            });
            await Task.WhenAny(completion.Task, failed.Task, process.PauseAsync(_attemptTimeout, cancellationToken))
                .ConfigureAwait(false);
            if (completion.Task.IsCompleted)
            {
                return await completion.Task.ConfigureAwait(false);
            }

            cancellationToken.ThrowIfCancellationRequested();
            if (process.GetElapsedTime(startedAt) >= timeout)
            {
                throw new RaftRequestException(
                    new DeadlineExceeded(RaftOutcome.Unknown, attempts, "the simulated group did not respond"));
            }
        }
    }

    private void Send(IRaftRequest request, Action<object> onResponse)
    {
        if (!IsPartitioned)
        {
            caller.Ask(request, swarm.Load.FollowsHintRate, response => process.After(ResponseDelay, () =>
            {
                if (!IsPartitioned)
                {
                    onResponse(response);
                }
            }));
        }
    }
}
