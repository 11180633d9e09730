using Akka.Actor;
using Akka.Configuration;
using Raft.Actors.Protocol;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Storage;
using Raft.Actors.Storage.Snapshots;
using Raft.Messages;

namespace Raft.Commands.Offline;

/// <summary>
/// Offline access to a stopped server's journal, for inspection and repair tools. The server cannot start while the journal
/// is open. Opening and reading neither modify the journal nor create one.
/// </summary>
internal sealed class StoppedServer : IDisposable
{
    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(60);

    private readonly RaftStorage _storage;
    private readonly GroupStorage _journal;

    private readonly bool _isReadOnly;

    private StoppedServer(RaftStorage storage, GroupStorage journal, bool isReadOnly)
    {
        _storage = storage;
        _journal = journal;
        _isReadOnly = isReadOnly;
    }

    /// <summary>The name of the Raft group.</summary>
    public string Group => _journal.Group;

    /// <summary>The id of the server that owns the journal.</summary>
    public ServerId Server => _journal.Server;

    /// <summary>A human-readable description of the journal's location.</summary>
    public string Location => _journal.Location;

    /// <summary>Opens a stopped server's journal for reading and writing.</summary>
    /// <param name="settings">The server's storage settings.</param>
    /// <param name="server">The server's id.</param>
    /// <param name="group">The name of the Raft group.</param>
    /// <returns>The open journal. Dispose it before starting the server.</returns>
    /// <exception cref="JournalInUseException">The server is running. The message says where.</exception>
    /// <exception cref="RaftConfigurationException">The journal does not exist or is unreachable.</exception>
    public static StoppedServer Open(RaftStorageSettings settings, ServerId server, string group)
    {
        var storage = RaftStorage.OpenExisting(settings, server, group, isReadOnly: false, out var journal);
        return new StoppedServer(storage, journal, isReadOnly: false);
    }

    /// <summary>
    /// Opens a stopped server's journal for reading only. Nothing is written or created at the journal's location, so it may
    /// be on a read-only file system. Several readers may open it at the same time.
    /// </summary>
    /// <param name="settings">The server's storage settings.</param>
    /// <param name="server">The server's id.</param>
    /// <param name="group">The name of the Raft group.</param>
    /// <returns>The open journal. Dispose it before starting the server.</returns>
    /// <exception cref="JournalInUseException">The server is running. The message says where.</exception>
    /// <exception cref="RaftConfigurationException">The journal does not exist or is unreachable.</exception>
    public static StoppedServer OpenReadOnly(RaftStorageSettings settings, ServerId server, string group)
    {
        var storage = RaftStorage.OpenExisting(settings, server, group, isReadOnly: true, out var journal);
        return new StoppedServer(storage, journal, isReadOnly: true);
    }

    /// <summary>A note for the operator about how the journal was opened; <see langword="null"/> if there is none.</summary>
    public string? Note => _journal.Note;

    /// <inheritdoc cref="GroupStorage.ReadChunk"/>
    public ReadOnlyMemory<byte> ReadChunk(long sequenceNr) => _journal.ReadChunk(sequenceNr);

    /// <summary>Reads and verifies the whole journal.</summary>
    /// <returns>
    /// The journal's content. If it lists any problem or refusal, a server would refuse to start from this journal.
    /// </returns>
    public JournalReport Read(Func<LogEntry, string?>? describeCommand = null)
    {
        var audit = new JournalAudit(describeCommand);
        if (_journal.FindDamage() is { } damage)
        {
            audit.RecordDamage(damage);
        }

        foreach (var refusal in _journal.GetStartupErrors())
        {
            audit.RecordRefusal(refusal);
        }

        using var rows = _journal.ReadJournal().GetEnumerator();
        while (true)
        {
            try
            {
                if (!rows.MoveNext())
                {
                    break;
                }
            }
            catch (Exception exception) when (
                // In a damaged database, any typed column read may throw.
                exception is System.Data.Common.DbException or InvalidDataException or InvalidCastException
                    or InvalidOperationException or OverflowException or FileNotFoundException or MalformedMessageException)
            {
                audit.RecordUnreadableTail(exception.Message);
                break;
            }

            audit.Add(rows.Current);
        }

        return audit.Report();
    }

    /// <summary>
    /// Verifies that the server has an intact snapshot from which its log continues. Without one, it cannot lead. Snapshots in
    /// a database and the files of a durable state machine are not verified.
    /// </summary>
    /// <param name="journal">The content of the server's journal, from <see cref="Read"/>.</param>
    /// <returns>The damage and its remedy; <see langword="null"/> if none was found.</returns>
    public string? FindSnapshotDamage(JournalReport journal)
    {
        if (!_journal.CanReadChunks || journal.Snapshots.IsEmpty || Verify(journal.Snapshots[0]) is not { } damage)
        {
            return null;
        }

        var baseIndex = journal.LastIndex - journal.Entries.Length;
        if (journal.Snapshots.Skip(1).Any(older => older.Index >= baseIndex && Verify(older) is null))
        {
            return null;
        }

        return $"server {Server} of group {Group} has no usable snapshot ({damage}), so it cannot lead. A leader repairs it; "
            + "if the quorum is lost, put the files back, recover another server, or restore a backup";
    }

    /// <summary>
    /// Appends a new configuration through the server's own journal plugin. When the task completes, the change is durable
    /// and the server can be started.
    /// </summary>
    /// <param name="plan">The recovery plan for this journal.</param>
    /// <param name="clock">The source of the new entry's timestamp.</param>
    /// <exception cref="Exception">
    /// The journal write failed. It is atomic, so read the journal again to find out whether it took effect.
    /// </exception>
    public async Task RecoverAsync(RecoveryPlan plan, TimeProvider clock)
    {
        ArgumentNullException.ThrowIfNull(plan);
        ArgumentNullException.ThrowIfNull(clock);
        await AppendAsync(plan.LastSequenceNr, plan.Events(clock.GetUtcNow().ToUnixTimeMilliseconds())).ConfigureAwait(false);
        _journal.AcceptCopy();
    }

    /// <summary>
    /// Readmits a server that left its group after detecting a safety violation. When the task completes, the change is
    /// durable and the server can be started.
    /// </summary>
    /// <param name="journal">The content of the server's journal, from <see cref="Read"/>.</param>
    /// <exception cref="InvalidOperationException">
    /// The journal records no safety violation, or was opened read-only.
    /// </exception>
    /// <exception cref="Exception">
    /// The journal write failed. It is atomic, so read the journal again to find out whether it took effect.
    /// </exception>
    public Task ReadmitAsync(JournalReport journal)
    {
        ArgumentNullException.ThrowIfNull(journal);
        return journal.BrokenSafety is not null
            ? AppendAsync(journal.LastSequenceNr, [new SafetyRestored()])
            : throw new InvalidOperationException(
                $"server {Server} of group {Group} has no recorded safety violation, so it does not need to be readmitted");
    }

    private string? Verify(StoredSnapshot snapshot)
    {
        if (Checkpoint.Is(snapshot.Content))
        {
            return null;
        }

        try
        {
            var checksum = 0u;
            for (var chunk = 1; chunk <= snapshot.Chunks; chunk++)
            {
                checksum = Crc32C.Continue(checksum, ReadChunk(SnapshotKeys.SequenceNr(snapshot.Number, chunk)).Span);
            }

            return checksum == snapshot.Content.Checksum ? null : $"the one at index {snapshot.Index} has a wrong checksum";
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException or MalformedMessageException)
        {
            return failure.Message;
        }
    }

    private void RequireWritable()
    {
        if (_isReadOnly)
        {
            throw new InvalidOperationException($"the journal of {Server} was opened read-only");
        }
    }

    private async Task AppendAsync(long lastSequenceNr, IJournalEvent[] events)
    {
        RequireWritable();
        var config = ConfigurationFactory.ParseString("akka { loglevel = OFF, stdout-loglevel = OFF, log-dead-letters = off }")
            .WithFallback(RaftSettings.DefaultConfig());
        var system = ActorSystem.Create("raft-recovery", _storage.Apply(BootstrapSetup.Create().WithConfig(config)));
        try
        {
            var writer = system.ActorOf(Props.Create(() =>
                new RecoveryWriter(_journal.PersistenceId, RaftStorage.JournalPlugin(Group), lastSequenceNr)));
            await writer.Ask<RecoveryWriter.Appended>(new RecoveryWriter.Append(events), WriteTimeout).ConfigureAwait(false);
        }
        finally
        {
            await system.Terminate().ConfigureAwait(false);
        }
    }

    /// <inheritdoc />
    public void Dispose() => _storage.Dispose();
}
