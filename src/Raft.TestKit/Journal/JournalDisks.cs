using Raft.TestKit.World;

namespace Raft.TestKit.Journal;

/// <summary>An actor system extension that maps each server incarnation to its simulated disk.</summary>
internal sealed class JournalDisks : IExtension
{
    private readonly Dictionary<Life, SimulatedDisk> _disks = [];

    /// <summary>Gets the extension of a simulated world's actor system.</summary>
    public static JournalDisks Of(ActorSystem system) => system.WithExtension<JournalDisks, JournalDisksProvider>();

    public void Attach(Life life, SimulatedDisk disk) => _disks[life] = disk;

    public SimulatedDisk Of(Life life) => _disks[life];
}

/// <summary>Creates the <see cref="JournalDisks"/> extension on first use.</summary>
internal sealed class JournalDisksProvider : ExtensionIdProvider<JournalDisks>
{
    public override JournalDisks CreateExtension(ExtendedActorSystem system) => new();
}
