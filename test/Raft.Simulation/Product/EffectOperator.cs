using Raft.Tables.Formats;
using Raft.Tables.Outbox;
using Raft.Tables.Rows;
using Raft.Tables.Timers;
using Raft.Tables.Transactions;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>
/// An operator who looks at the timers and messages now and then, and resumes, retries or drops. The rules go by what was asked
/// for, because a request without a response may have taken effect.
/// </summary>
internal sealed class EffectOperator(TypedService service)
{
    private readonly SeededRandom _random = SeededRandom.Stream(service.Cluster.World.Seed, "operator of effects");

    // The resumes that may still take effect.
    private int _openResumes;
    private bool _isBusy;

    // The term of the last forced recovery, and the effects that no request may have resumed since.
    private (long Term, EffectKinds Paused) _recovery;

    public HashSet<string> DroppedTimers { get; } = [];

    public HashSet<(string Kind, long Write)> DroppedMessages { get; } = [];

    public HashSet<TimerId> RetriedTimers { get; } = [];

    public HashSet<OutboxId> RetriedMessages { get; } = [];

    public HashSet<(Deployment Deployment, EffectKinds Kind)> Resumed { get; } = [];

    private SimulatedCluster Cluster => service.Cluster;

    public async Task RunAsync()
    {
        while (true)
        {
            await Cluster.DelayAsync(_random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(Cluster.IsHealed ? 1 : 8)));
            if (service.Group.Leader is { HasDamagedRow: false } leader && TypedService.FindMachine(leader) is { } machine)
            {
                Attend(leader, machine.Rows);
            }
        }
    }

    public void OnRecovered(long term) => _recovery = (term, _openResumes == 0 ? EffectKinds.All : EffectKinds.None);

    /// <summary>Returns whether a replica is in a recovered history whose pause has not been ended.</summary>
    public bool IsPausedByRecovery(Replica replica, EffectKinds kind) =>
        _recovery.Paused.HasFlag(kind) && replica.Node?.Term >= _recovery.Term;

    public static Task<object?> PauseAsync(Replica leader, EffectKinds kinds) =>
        SendAsync(leader, EffectChangeFormat.WritePause(kinds, isPaused: true));

    /// <summary>Pauses everything, as a careful operator does before a restore, and checks that the pause outlasts it.</summary>
    public async Task WhilePausedAsync(Func<Task> action)
    {
        _isBusy = true;
        var isPaused = _openResumes == 0 && service.Group.Leader is { } leader
            && await PauseAsync(leader, EffectKinds.All) is Applied;
        await action();
        if (isPaused && service.Group.Leader is { IsIntact: true } current
            && await TypedSteps.AskAsync(current, new ApplyBarrier()) is Applied
            && TypedService.FindMachine(current)?.Rows.Control.Paused is { } paused && paused != EffectKinds.All)
        {
            Cluster.Report($"a pause has ended without a resume; {paused}");
        }

        _isBusy = false;
    }

    private async Task ResumeAsync(Replica leader, EffectKinds kind)
    {
        if (await SendAsync(leader, EffectChangeFormat.WritePause(kind, isPaused: false))
            is Applied or RaftFailure { Outcome: RaftOutcome.NotDone })
        {
            _openResumes--;
        }
    }

    private static Task<object?> SendAsync(Replica leader, byte[] command) => TypedSteps.AskAsync(leader, new Apply(command));

    private void Attend(Replica leader, AppliedRows rows)
    {
        var kind = _random.Pick(EffectKinds.Timers, EffectKinds.Outbox);
        if (!_isBusy && rows.Control.Paused.HasFlag(kind))
        {
            Cluster.Coverage.Count(rows.Control.IsCopy ? "copy resumed" : "effects resumed", $"{kind} of {service.Keys[0].Name}");
            Resumed.Add((service.Deployment, kind));
            _recovery.Paused &= ~kind;
            _openResumes++;
            Cluster.Spawn(() => ResumeAsync(leader, kind));
        }

        // A retry would let a poison kill again.
        if (service.Poison is null && ChangeMessages(rows).Concat(ChangeTimers(rows)).ToList() is [_, ..] changes)
        {
            changes.ForEach(one => Cluster.Coverage.Add(one.Action == EffectAction.Retry ? "effect retried" : "effect dropped"));
            Cluster.Spawn(() => SendAsync(leader, EffectChangeFormat.WriteChanges(changes)));
        }
    }

    private IEnumerable<EffectChange> ChangeMessages(AppliedRows rows)
    {
        foreach (var message in rows.Outbox.Heads.Where(message => IsChosen(message.Record)))
        {
            var change = new EffectChange(MessageRows.MessageKey(message.Id), PickAction());
            if (change.Action == EffectAction.Retry)
            {
                RetriedMessages.Add(message.Id);
            }
            else
            {
                var row = rows.Store.Seek(change.Key.Span, SeekMode.At) ?? throw new InvalidDataException("a message has no row");
                DroppedMessages.Add(Couriers.Identify(MessageRows.ReadMessage(row).Payload));
            }

            yield return change;
        }
    }

    private IEnumerable<EffectChange> ChangeTimers(AppliedRows rows)
    {
        foreach (var timer in rows.Timers.ToArray().Where(timer => IsChosen(timer.Record) || HasLongBackoff(timer)))
        {
            // The application expects a recurring timer's runs in order, so a parked one is never retried.
            var action = timer.Name.Contains('@', StringComparison.Ordinal) ? EffectAction.Remove : PickAction();
            var change = new EffectChange(TimerRows.TimerKey(timer.Name), action) { TimerNumber = timer.Id.Number };
            if (change.Action == EffectAction.Retry)
            {
                RetriedTimers.Add(timer.Id);
            }
            else
            {
                DroppedTimers.Add(timer.Name);
            }

            yield return change;
        }
    }

    // A recurring timer is not parked, and its backoff may outlast the run.
    private static bool HasLongBackoff(PendingTimer timer) => timer.Record.Attempts > EffectRules.MaxTimerAttempts;

    // After the faults, whatever is not parked must end without help.
    private bool IsChosen(AttemptRecord record) => record.IsParked || (!Cluster.IsHealed && _random.Chance(0.1));

    private EffectAction PickAction() => !Cluster.IsHealed && _random.Chance(0.25) ? EffectAction.Remove : EffectAction.Retry;
}
