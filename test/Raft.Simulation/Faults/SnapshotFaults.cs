namespace Raft.Simulation.Faults;

/// <summary>Asks a server to take a snapshot.</summary>
internal sealed record AskForSnapshot(ServerId Server) : Fault
{
    protected override string Description => $"ask {Server} for a snapshot";

    public override void Inject(Nemesis nemesis) => nemesis.Group.TakeSnapshot(nemesis.Group.Server(Server));
}

/// <summary>
/// Deletes or corrupts a chunk in a snapshot store. Only one server is affected, in groups of at least three voters: an
/// intact snapshot must remain somewhere, and so must a majority without this server, which cannot start an election while it
/// has no state, even if its log is the longest.
/// </summary>
/// <param name="Server">The server.</param>
/// <param name="RelativePosition">The relative position of the chunk and the byte, from 0 to 1.</param>
/// <param name="IsLost">
/// Whether the chunk is deleted, together with any state on disk. Otherwise one byte of it is changed.
/// </param>
internal sealed record SnapshotDamage(ServerId Server, double RelativePosition, bool IsLost) : Fault
{
    protected override string Description => $"a chunk of a snapshot of {Server} is {(IsLost ? "lost" : "damaged")}";

    public override void Inject(Nemesis nemesis)
    {
        if (!nemesis.Group.HasLostDisk)
        {
            var disk = nemesis.Group.Server(Server).Disk;
            disk.Snapshots.Damage(RelativePosition, IsLost);
            if (IsLost && disk.Snapshots.WasDamaged)
            {
                disk.State.Delete();
            }
        }
    }
}
