using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Journal;

/// <summary>
/// Stops the entities that recovered before a restore or a forced recovery. The group refuses their writes, but an idle entity
/// would keep responding with events that are gone.
/// </summary>
internal sealed class EpochWatcher(EntityClient group) : UntypedActor, IWithTimers
{
    public ITimerScheduler Timers { get; set; } = null!;

    protected override void PreStart() => ScheduleRead();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            // Only the epochs from before the read count, because an entity may recover in a newer one meanwhile.
            case Tick when group.Epochs.InUse is [_, ..] used:
                group.ReadWithEpochAsync<EntityStatistics>(new ReadStatistics())
                    .PipeTo(Self, success: read => new EpochRead(used, read.Epoch));
                return;
            case EpochRead read:
                Array.ForEach([.. read.Used.Where(epoch => epoch != read.Current)], StopEntities);
                break;
            case Status.Failure failure:
                // The health check reports a group that does not respond.
                Context.GetLogger().Debug(
                    "Failed to read the epoch of group {Group}: {Reason}", group.Name, failure.Cause.Message);
                break;
        }

        ScheduleRead();
    }

    private static bool IsRunningEntity(IActorRef actor) =>
        actor is ActorRefWithCell { Underlying: { IsTerminated: false } cell }
        && cell.Props.Type.IsAssignableTo(typeof(Eventsourced));

    private void ScheduleRead() => Timers.StartSingleTimer(nameof(Tick), new Tick(), group.Settings.ResendAfter);

    private void StopEntities(long epoch)
    {
        var entities = group.Epochs.End(epoch).FindAll(IsRunningEntity);
        entities.ForEach(Context.System.Stop);
        if (entities.Count > 0)
        {
            Context.GetLogger().Warning(
                "Stopped {Count} entities that recovered before group {Group} was restored, recovered or replaced",
                entities.Count, group.Name);
        }
    }

    private sealed record Tick : INoSerializationVerificationNeeded;

    private sealed record EpochRead(long[] Used, long Current) : INoSerializationVerificationNeeded;
}
