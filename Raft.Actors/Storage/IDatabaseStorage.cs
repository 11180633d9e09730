using Akka.Actor.Setup;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage;

/// <summary>
/// Database-backed storage, implemented by the optional package Raft.Sql. Each <see cref="RaftStorage"/> has its own
/// instance.
/// </summary>
internal interface IDatabaseStorage
{
    /// <summary>The Akka <c>Setup</c> with which the persistence plugins connect to their databases.</summary>
    Setup Setup { get; }

    /// <summary>
    /// Adds <see cref="Setup"/> to an actor system's setup, merged with any existing setup of the same type.
    /// </summary>
    ActorSystemSetup AddTo(ActorSystemSetup setup);

    /// <inheritdoc cref="RaftStorage.AddTo"/>
    void AddTo(ICollection<Setup> setups);

    /// <summary>Returns the SQLite journal in a server's directory, without creating any files.</summary>
    IJournalFiles Journal(string directory, string persistenceId, bool isReadOnly);

    /// <summary>Returns the snapshot store in a SQLite file, without creating the file.</summary>
    ISnapshotFiles Snapshots(string file, bool isReadOnly);

    /// <summary>Opens a server's storage in PostgreSQL.</summary>
    /// <param name="settings">The storage settings.</param>
    /// <param name="group">The group's name.</param>
    /// <param name="server">The server's id.</param>
    /// <param name="mustExist">Whether the storage must already exist, so that nothing is created.</param>
    GroupStorage OpenPostgres(RaftStorageSettings settings, string group, ServerId server, bool mustExist);
}

/// <summary>Loads the optional package Raft.Sql when the first group needs it.</summary>
internal sealed class Databases
{
    private IDatabaseStorage? _loaded;

    /// <inheritdoc cref="IDatabaseStorage.Setup"/>
    public Setup Setup => _loaded?.Setup ?? new NoSetup();

    /// <summary>Returns the database storage, loading Raft.Sql on first use.</summary>
    /// <param name="requiredBy">The setting (with its value) or file that requires the package, for the error message.</param>
    /// <exception cref="RaftConfigurationException">The application does not reference the package.</exception>
    public IDatabaseStorage Require(string requiredBy) =>
        _loaded ??= OptionalPackage.Require<IDatabaseStorage>("Raft.Sql", "SqlStorage", requiredBy);

    /// <inheritdoc cref="IDatabaseStorage.AddTo(ActorSystemSetup)"/>
    public ActorSystemSetup AddTo(ActorSystemSetup setup) => _loaded?.AddTo(setup) ?? setup;

    /// <inheritdoc cref="RaftStorage.AddTo"/>
    public void AddTo(ICollection<Setup> setups) => _loaded?.AddTo(setups);

    private sealed class NoSetup : Setup;
}
