namespace Raft.Partitions.Client;

/// <summary>Sends each slot's commands in order; see <see cref="SlotCommands"/>.</summary>
internal sealed partial class RouterActor
{
    private readonly SlotCommands?[] _commands = new SlotCommands?[Slots.Count];
    private TimeSpan _expiryDueAt = TimeSpan.MaxValue;

    private void StartCommand(RoutedCall call)
    {
        var commands = _commands[call.Slot] ??= new SlotCommands();
        if (commands.Next is not null || !TrySendCommand(commands, call))
        {
            Hold(commands, call);
        }
    }

    private void OnCommandResponse(RoutedCall call, int partition, object response)
    {
        if (response is RetryApplied retry)
        {
            response = retry.Applied;
            call = call with { RetriedSessions = call.RetriedSessions.SetItem(partition, retry.Session) };
        }

        var commands = _commands[call.Slot]!;
        if (IsRefusal(response))
        {
            commands.OnRefused(call);
            Hold(commands, call with { Refusals = call.Refusals + 1 });
            BackOff(commands, call);
            return;
        }

        commands.OnCompleted(call, (response as RaftFailure)?.Outcome ?? RaftOutcome.Done);
        OnSlotResponse(call, partition, response);
        SendHeld(commands);
    }

    private void ResumeCommands(int slot)
    {
        var commands = _commands[slot]!;
        commands.IsBackingOff = false;
        SendHeld(commands);
    }

    private void SendHeld(SlotCommands commands)
    {
        while (commands.Next is { } call)
        {
            if (commands.IsOvertaken(call))
            {
                Finish(call, new CommandOutOfOrder($"slot {call.Slot} was moving, and a later command may have been applied"));
            }
            else if (call.MayBeApplied && call.LastRecovery != Map.LastRecovery)
            {
                var reason = $"slot {call.Slot} was moving, and a forced recovery may since have committed an earlier attempt";
                Finish(call, new Unavailable($"{reason}; read the state before you send the command again"));
            }
            else if (call.Deadline <= Now)
            {
                Finish(call, CreateDeadlineFailure(call));
            }
            else if (!TrySendCommand(commands, call))
            {
                return;
            }

            commands.Release(call);
        }
    }

    private bool TrySendCommand(SlotCommands commands, RoutedCall call)
    {
        var unsettled = commands.UnsettledPartition is { } id ? Map.Find(id) : null;
        if ((unsettled ?? BootstrappedPartitionOf(call.Slot)) is not { } partition)
        {
            BackOff(commands, call);
            return false;
        }

        if (!commands.MaySend(call, partition.Id))
        {
            return false;
        }

        // The map may not show a recovery yet. But each ends the partition's sessions, so the command cannot be applied twice.
        var session = call.RetriedSessions.GetValueOrDefault(partition.Id);
        var request = call.Request with { Timeout = call.Deadline - Now, ReportsRetry = true, RequiredSession = session };
        commands.OnSent(call, partition.Id);
        Ask(partition.Id, request, new SlotCall(call, partition.Id, false));
        return true;
    }

    private void BackOff(SlotCommands commands, RoutedCall call)
    {
        if (!commands.IsBackingOff)
        {
            commands.IsBackingOff = true;
            ScheduleRetry(call);
        }
    }

    private void Hold(SlotCommands commands, RoutedCall call)
    {
        commands.Hold(call);
        ScheduleExpiry(call.Deadline);
    }

    private void ScheduleExpiry(TimeSpan deadline)
    {
        if (deadline < _expiryDueAt)
        {
            _expiryDueAt = deadline;
            var delay = deadline - Now;
            Timers.StartSingleTimer(Tick.Expire, Tick.Expire, delay > MinExpiryDelay ? delay : MinExpiryDelay);
        }
    }

    /// <summary>Fails the held commands whose deadline has passed. The commands before them may have a longer timeout.</summary>
    private void ExpireHeld()
    {
        _expiryDueAt = TimeSpan.MaxValue;
        var now = Now;
        var next = TimeSpan.MaxValue;
        foreach (var commands in _commands.OfType<SlotCommands>())
        {
            foreach (var call in commands.Held.ToArray())
            {
                if (call.Deadline <= now)
                {
                    commands.Release(call);
                    Finish(call, CreateDeadlineFailure(call));
                }
                else if (call.Deadline < next)
                {
                    next = call.Deadline;
                }
            }
        }

        ScheduleExpiry(next);
    }
}
