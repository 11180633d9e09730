using Raft.TestKit.World;

namespace Raft.TestKit.Journal;

/// <summary>An actor system extension that maps each server incarnation to its simulated disk.</summary>
internal sealed class JournalDisks : IExtension
{
    private readonly Dictionary<Incarnation, SimulatedDisk> _disks = [];

    /// <summary>Gets the <see cref="JournalDisks"/> extension of a simulation's actor system.</summary>
    public static JournalDisks Of(ActorSystem system) => system.WithExtension<JournalDisks, JournalDisksProvider>();

    public void Attach(Incarnation incarnation, SimulatedDisk disk) => _disks[incarnation] = disk;

    public SimulatedDisk Of(Incarnation incarnation) => _disks[incarnation];
}

/// <summary>Creates the <see cref="JournalDisks"/> extension on first use.</summary>
internal sealed class JournalDisksProvider : ExtensionIdProvider<JournalDisks>
{
    public override JournalDisks CreateExtension(ExtendedActorSystem system) => new();
}
