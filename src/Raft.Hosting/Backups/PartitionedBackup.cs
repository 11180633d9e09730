using Raft.Partitions;
using Raft.Partitions.Messages;

namespace Raft.Backups;

/// <summary>
/// Backs up and restores a partitioned group with in-memory state, as one part per hash slot. The map is not backed up, so a
/// restore may go to any servers and any number of partitions.
/// </summary>
/// <remarks>
/// A slot is taken only from a partition that serves it in an up-to-date view. Such a view has all of the slot's acknowledged
/// writes, so splits and merges need not pause: a slot that was moving is read later, from its owner then.
/// </remarks>
internal sealed class PartitionedBackup(ActorSystem system, string name, Func<PartitionClient> client)
    : GroupBackup(name, BackupGroupKind.Partitioned)
{
    public override RaftClient Client => client().MapGroup;

    public override PartitionClient Partitions => client();

    public override Task WriteAsync(BackupRun run)
    {
        var missing = new SortedSet<int>(Enumerable.Range(0, Slots.Count));
        return run.RetryAsync(async attempt =>
        {
            var map = await run.GetMapAsync(client()).ConfigureAwait(false);
            foreach (var slots in missing.Where(slot => slot < map.Owners.Length).GroupBy(slot => map.Owners[slot]).ToList())
            {
                if (map.Find(slots.Key) is { IsBootstrapped: true })
                {
                    using var partition = client().Connect(map, slots.Key);
                    var export = await StateExport
                        .OpenAsync(system, partition.Client, SlotImage.Select(slots), attempt, run)
                        .ConfigureAwait(false);
                    await WriteSlotsAsync(export, run, missing).ConfigureAwait(false);
                }
            }

            if (missing.Count > 0)
            {
                throw new RaftRequestException(new SnapshotNotFound(
                    $"{missing.Count} slots, such as {missing.Min}, are moving or not yet served; see 'raftctl partition'"));
            }
        });
    }

    public override async Task<RestorePlan> PlanRestoreAsync(BackupGroup source, RestoreRun run)
    {
        var (map, parts) = await run.SelectAsync(client(), source.Parts).ConfigureAwait(false);
        if (IsMoving(map))
        {
            throw new BackupException("a split or merge is under way. Wait for its end, or run 'raftctl partition cancel'");
        }

        var owners = parts.Select(part => OwnerOf(part, map)).Distinct()
            .ToDictionary(static owner => owner, owner => run.Connect(client(), map, owner));
        var plan = await run.PlanUploadsAsync(source with { Parts = parts }, part => owners[OwnerOf(part, map)])
            .ConfigureAwait(false);
        return plan with
        {
            ConfirmAsync = () => RequireNoMoveAfterAsync(plan.ConfirmAsync(), map, run),
            CompleteAsync = archive => RequireNoMoveAfterAsync(plan.CompleteAsync(archive), map, run),
        };
    }

    private static int OwnerOf(BackupPart part, PartitionMap map) => map.Owners[part.Slot!.Value];

    private static bool IsMoving(PartitionMap map) => map.Reshaping is not null || map.Move is not null
        || map.Partitions.Any(partition => partition.UnfinishedMove is not null && map.Owners.Contains(partition.Id));

    private static async Task WriteSlotsAsync(StateExport export, BackupRun run, SortedSet<int> missing)
    {
        var parts = new List<BackupPart>();
        var hasSlot = false;
        var followsMarker = false;
        await foreach (var block in export.BlocksAsync(run.CancellationToken).ConfigureAwait(false))
        {
            var head = followsMarker ? default((int Slot, SlotClock? Clock)?) : SlotImage.Read(block.Span);
            followsMarker = head is { Clock: null };
            if (head is { Clock: not null, Slot: var slot })
            {
                CompleteSlot();
                await run.BeginPartAsync(export, slot).ConfigureAwait(false);
                hasSlot = true;
            }

            await run.WriteBlockAsync(block).ConfigureAwait(false);
        }

        CompleteSlot();
        await run.CompleteAsync(export, parts).ConfigureAwait(false);
        missing.ExceptWith(parts.Select(static part => part.Slot!.Value));

        void CompleteSlot()
        {
            if (hasSlot && missing.Contains(run.Current.Slot!.Value))
            {
                parts.Add(run.Current);
                run.Fraction = 1 - ((double)(missing.Count - parts.Count) / Slots.Count);
            }
        }
    }

    private async Task RequireNoMoveAfterAsync(Task step, PartitionMap map, RestoreRun run)
    {
        await step.ConfigureAwait(false);

        // A partition ignores slots that it no longer holds. No slot can move away and back without a new partition ID.
        var after = await client().GetMapAsync(run.CancellationToken).ConfigureAwait(false);
        if (IsMoving(after) || after.LastId != map.LastId || !after.Owners.SequenceEqual(map.Owners))
        {
            throw new BackupException("slots moved during the restore");
        }
    }
}
