using Raft.Actors.Client;
using Raft.Coordination.Client;
using Raft.Coordination.Messages;
using Raft.Simulation.Groups;
using Raft.Simulation.Registers;
using Raft.TestKit.World;

namespace Raft.Simulation.Clients;

/// <summary>
/// The group as seen by one process's coordination client. It retries a command without a session until one attempt gets a
/// response, so the other attempts may also be applied, possibly late.
/// </summary>
internal sealed class LockGroup(
    SimulatedWorld world, ClientProcess process, Caller caller, History history, Swarm swarm, SeededRandom random)
    : ICoordinationGroup
{
    private static readonly TimeSpan PauseAfterFailure = TimeSpan.FromMilliseconds(20);

    // Some processes duplicate their commands. The duplicate arrives late, even after the process has died and its owner has
    // been removed.
    private readonly double _copyRate = random.Pick(0, 0.5);
    private readonly TimeSpan _copiesTake = random.Between(TimeSpan.Zero, swarm.Load.LockTimeToLive * 2);

    // Longer than a response takes, because every duplicate of a renewal that is applied would renew the owner again.
    private readonly TimeSpan _patience = swarm.Load.LockTimeToLive * 0.3;

    private readonly Dictionary<string, TimeSpan> _renewals = [];

    /// <summary>Whether the process is partitioned from the group in both directions.</summary>
    public bool IsCut { get; set; }

    /// <summary>The delay added to each response on top of the network's latency.</summary>
    public TimeSpan AnswersTake { get; set; }

    public async Task<CoordinationAnswer> ApplyAsync(
        CoordinationCommand command, TimeSpan timeout, CancellationToken cancellation)
    {
        var sent = world.Elapsed;
        var applied = (Applied)await AskAsync(Next, timeout, cancellation).ConfigureAwait(false);
        if (command is not KeepAlive && random.Chance(_copyRate))
        {
            world.Schedule(_copiesTake, null, () => caller.Ask(Next(), swarm.Load.FollowsHintRate, static _ => { }));
        }

        var answer = CoordinationJson.ReadAnswer(((ReadOnlyMemory<byte>)applied.Result!).Span);
        CheckNotEarly(command, answer, sent);
        return answer;

        Apply Next() => new(LockTable.ToBytes(history.NextId(), command));
    }

    public async Task<ResourceInfo> InspectAsync(string name, CancellationToken cancellation)
    {
        ReadOnlyMemory<byte> query = CoordinationJson.Write(new Inspect(name));
        var read = (ReadResult)await AskAsync(() => new Read(query), TimeSpan.FromSeconds(5), cancellation).ConfigureAwait(false);
        return CoordinationJson.ReadResource(((ReadOnlyMemory<byte>)read.Result!).Span);
    }

    /// <summary>
    /// Checks that an owner does not expire before its time to live has elapsed on the leaders' monotonic clocks, regardless
    /// of wall clocks.
    /// </summary>
    private void CheckNotEarly(CoordinationCommand command, CoordinationAnswer answer, TimeSpan sent)
    {
        var owner = (command as Enter)?.Owner ?? (command as KeepAlive)?.Owner ?? (command as Acquire)?.Owner;
        if (command is KeepAlive { Token: > 0 })
        {
            // Here Expired may also mean that another request has given the owner a different token.
            return;
        }

        if (answer is Entered or KeptAlive)
        {
            _renewals[owner!] = sent;
        }
        else if (answer is Expired && owner is not null)
        {
            var (away, timeToLive) = ((world.Elapsed - _renewals[owner]) * (1 + swarm.ClockDrift), swarm.Load.LockTimeToLive);
            if (away + TimeSpan.FromMilliseconds(2) < timeToLive)
            {
                history.Report(
                    $"{owner} was reported as expired {away} after its last renewal, but its time to live is {timeToLive}");
            }
        }
    }

    /// <summary>Retries a request until any attempt gets a response, however late it arrives.</summary>
    private async Task<object> AskAsync(Func<IRaftRequest> next, TimeSpan timeout, CancellationToken cancellation)
    {
        var answered = new TaskCompletionSource<object>();
        var begun = process.GetTimestamp();
        for (var attempts = 1; ; attempts++)
        {
            var failed = new TaskCompletionSource();
            Send(next(), answer =>
            {
                if (answer is RaftFailure)
                {
                    process.After(PauseAfterFailure, () => failed.TrySetResult());
                }
                else
                {
                    answered.TrySetResult(answer);
                }
            });
            await Task.WhenAny(answered.Task, failed.Task, process.PauseAsync(_patience, cancellation)).ConfigureAwait(false);
            if (answered.Task.IsCompleted)
            {
                return await answered.Task.ConfigureAwait(false);
            }

            cancellation.ThrowIfCancellationRequested();
            if (process.GetElapsedTime(begun) >= timeout)
            {
                throw new RaftRequestException(new DeadlinePassed(Outcome.Unknown, attempts, "the simulated group did not respond"));
            }
        }
    }

    private void Send(IRaftRequest request, Action<object> onAnswer)
    {
        if (!IsCut)
        {
            caller.Ask(request, swarm.Load.FollowsHintRate, answer => process.After(AnswersTake, () =>
            {
                if (!IsCut)
                {
                    onAnswer(answer);
                }
            }));
        }
    }
}
