using Akka.Actor.Setup;
using Raft.Actors.Settings;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage;

/// <summary>
/// The part that the package Raft.Sql adds: storage in databases. There is one for each <see cref="RaftStorage"/>.
/// </summary>
internal interface IDatabaseStorage
{
    /// <summary>How the plugins that were set up reach their databases.</summary>
    Setup Setup { get; }

    /// <summary>The same, joined with what an application has set up of the kind.</summary>
    ActorSystemSetup AddTo(ActorSystemSetup setup);

    /// <inheritdoc cref="RaftStorage.AddTo"/>
    void AddTo(ICollection<Setup> setups);

    /// <summary>A journal in SQLite, in a server's directory. Nothing is made yet.</summary>
    IJournalFiles Journal(string directory, string persistenceId, bool isReadOnly);

    /// <summary>Snapshots in a file of SQLite's. Nothing is made yet.</summary>
    ISnapshotFiles Snapshots(string file, bool isReadOnly);

    /// <summary>Opens a server's storage in PostgreSQL.</summary>
    /// <param name="settings">Where it is.</param>
    /// <param name="group">The group.</param>
    /// <param name="server">The server.</param>
    /// <param name="isToExist">Whether nothing may be made.</param>
    GroupStorage OpenPostgres(RaftStorageSettings settings, string group, ServerId server, bool isToExist);
}

/// <summary>Loads Raft.Sql when the first group needs it.</summary>
internal sealed class Databases
{
    private IDatabaseStorage? _loaded;

    /// <inheritdoc cref="IDatabaseStorage.Setup"/>
    public Setup Setup => _loaded?.Setup ?? new NoSetup();

    /// <param name="asker">The setting, with its value, or the file that needs it.</param>
    /// <exception cref="Settings.RaftConfigurationException">The application does not have the package.</exception>
    public IDatabaseStorage For(string asker) =>
        _loaded ??= OptionalPackage.Require<IDatabaseStorage>("Raft.Sql", "SqlStorage", asker);

    /// <inheritdoc cref="IDatabaseStorage.AddTo(ActorSystemSetup)"/>
    public ActorSystemSetup AddTo(ActorSystemSetup setup) => _loaded?.AddTo(setup) ?? setup;

    /// <inheritdoc cref="RaftStorage.AddTo"/>
    public void AddTo(ICollection<Setup> setups) => _loaded?.AddTo(setups);

    private sealed class NoSetup : Setup;
}
