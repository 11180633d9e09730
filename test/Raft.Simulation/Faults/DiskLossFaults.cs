namespace Raft.Simulation.Faults;

/// <summary>
/// Restarts a server with an empty disk. As the documentation requires, disks are lost one at a time: each voter regains its
/// vote with its new journal before the next disk is lost.
/// </summary>
internal sealed record DiskLoss(ServerId Server, TimeSpan Down) : Fault
{
    protected override string Description => $"{Server} loses its disk, start it with an empty one after {FormatDuration(Down)}";

    public override void Inject(Nemesis nemesis)
    {
        var server = nemesis.Group.Server(Server);
        if (nemesis.Group.MayLoseDisk(server))
        {
            nemesis.Group.LoseDisk(server, Down);
        }
    }
}

/// <summary>Restarts a server with the disk that it lost earlier.</summary>
internal sealed record DiskReturn(ServerId Server, TimeSpan Down) : Fault
{
    protected override string Description => $"{Server} gets its earlier disk back, start it after {FormatDuration(Down)}";

    public override void Inject(Nemesis nemesis)
    {
        var server = nemesis.Group.Server(Server);
        if (nemesis.Group.MayLoseDisk(server) && server.EarlierDisk is { IsForeign: false })
        {
            nemesis.Group.ReturnDisk(server, Down);
        }
    }
}

/// <summary>
/// Restarts a server with another group's data, and later gives it its own disk back. Only one server is affected at a time,
/// because a majority with the other group's data would run as that other group.
/// </summary>
internal sealed record ForeignDisk(ServerId Server, TimeSpan Down, TimeSpan For) : Fault
{
    protected override string Description =>
        $"{Server} is started after {FormatDuration(Down)} with the data of another group, for {FormatDuration(For)}";

    public override void Inject(Nemesis nemesis)
    {
        var server = nemesis.Group.Server(Server);
        if (nemesis.Group.Servers.Exists(static other => other.Disk.IsForeign) || nemesis.Group.Rules.Configuration.IsEmpty)
        {
            return;
        }

        nemesis.Group.MountForeignDisk(server, Down);
        nemesis.ScheduleAfter(Down + For, () => nemesis.Group.ReturnDisk(server, Down));
    }
}
