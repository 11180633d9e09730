using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Primitives;
using Raft.Messages;
using Raft.Persistence.Inspection;
using Raft.Persistence.Messages;
using Raft.Persistence.Rules;
using Raft.Persistence.Store;
using Raft.Persistence.Store.Sqlite;
using Raft.Persistence.Transfer;

namespace Raft.Persistence;

/// <summary>
/// The state machine of a group that stores the events and snapshots of persistent actors. Each server stores them as opaque
/// bytes in a SQLite file, so it needs none of the application's types (docs/guide/entities.md).
/// </summary>
internal sealed class EntityLog : IDurableStateMachine, IRestoreObserver, IDiskReserveRule, IOperatorRule, IContractSource,
    ICommandDescriber, IBuiltInStateMachine, ITrialState
{
    private readonly IEventStore _store;
    private readonly ChangeFeed? _changes;

    /// <summary>Creates the state machine. The library opens and disposes it.</summary>
    /// <param name="changes">
    /// The change feed that the server was started with, which notifies live queries; null (the default) if there are no live
    /// queries.
    /// </param>
    public EntityLog(ChangeFeed? changes = null)
        : this(new SqliteEventStore(new StoreLimits()), changes)
    {
    }

    internal EntityLog(IEventStore store, ChangeFeed? changes = null)
    {
        _store = store;
        _changes = changes;
    }

    RequestContract? IContractSource.Contract => Contracts.DescribeBuiltIn("entities");

    /// <inheritdoc />
    /// <exception cref="InvalidDataException">The file was written by another version, or by another application.</exception>
    /// <exception cref="StateDamagedException">The file is corrupt. Other members can throw this exception too.</exception>
    public ReadOnlyMemory<byte> Open(string directory) => _store.Open(directory);

    /// <inheritdoc />
    public object? Apply(in Command command)
    {
        var before = _store.Totals;
        var request = Decode(command.Bytes, EntityCodec.DecodeCommand, out var problem);
        if (request is AppendEvents or ImportEvents)
        {
            EventRules.EnterTerm(_store, command.Term);
        }

        var result = request is null ? new NotAccepted(problem) : Execute(request, command.Term, command.Timestamp);
        var hasChanged = _store.Totals.LastPosition != before.LastPosition || _store.Totals.Entities != before.Entities;
        _changes?.Applied(command.Revision, hasChanged ? new KeyChange(command.Revision, Topics.KeyOf(request), null) : null);
        return EntityCodec.Encode(result);
    }

    /// <inheritdoc />
    public object? Query(object query) => EntityCodec.Encode(
        Decode(BytesOf(query), EntityCodec.DecodeQuery, out var problem) is { } request
            ? QueryRules.Execute(_store.Rows, request)
            : new NotAccepted(problem));

    /// <inheritdoc />
    public Func<object?>? BeginQuery(object query)
    {
        var request = Decode(BytesOf(query), EntityCodec.DecodeQuery, out _);
        if (request is null || QueryRules.IsQuick(_store.Rows, request))
        {
            return null;
        }

        var openView = _store.PrepareView((((request as ReadVersioned)?.Query ?? request) as ReadHistory)?.Entity);
        return () =>
        {
            using var view = openView();
            return EntityCodec.Encode(QueryRules.Execute(view.Rows, request));
        };
    }

    /// <inheritdoc />
    public void Commit(ReadOnlyMemory<byte> bookmark) => _store.Commit(bookmark);

    /// <inheritdoc />
    public void Sync() => _store.Sync();

    /// <inheritdoc />
    public IEnumerable<long> Scrub() => _store.Scrub();

    /// <inheritdoc />
    public bool ReleaseSpace() => _store.ReleaseSpace();

    /// <inheritdoc />
    public bool EraseDeleted() => _store.EraseDeleted();

    /// <summary>Admits the deletion of events and of snapshots.</summary>
    /// <inheritdoc />
    public bool MayUseDiskReserve(object command, ReadOnlyMemory<byte> extensions) =>
        EntityCodec.IsDeletion(BytesOf(command).Span);

    string? ICommandDescriber.Describe(ReadOnlyMemory<byte> command) =>
        Decode(command, EntityCodec.DecodeCommand, out _) is { } decoded ? EntityViews.Describe(decoded) : null;

    void ITrialState.MarkAsTrial() => (_store as SqliteEventStore)?.StopCheckpoints();

    bool IOperatorRule.RequiresOperator(ReadOnlySpan<byte> command) => EntityCodec.IsStartOfImport(command);

    /// <inheritdoc />
    public ReadOnlyMemory<byte> Mark() => StateMark.Of(_store.Totals).ToBytes();

    /// <inheritdoc />
    public IStateMachineSnapshot TakeSnapshot() => new OutgoingEvents(_store.TakeView(), default);

    /// <inheritdoc />
    public IStateMachineSnapshot TakeChanges(ReadOnlyMemory<byte> mark)
    {
        var from = StateMark.Read(mark.Span);
        return new OutgoingEvents(_store.TakeView(), StateMark.Of(_store.Totals).IsAtLeast(from) ? from : default);
    }

    /// <inheritdoc />
    public IStateMachineRestore BeginRestore() => new IncomingEvents(_store);

    /// <inheritdoc />
    public void OnRestored(long revision) => _changes?.Restored(revision);

    /// <inheritdoc />
    public void OnEpochStarted(Epoch epoch) => EpochRules.StartEpoch(_store, epoch);

    /// <summary>Closes the file and discards uncommitted changes.</summary>
    public void Dispose() => _store.Dispose();

    private static ReadOnlyMemory<byte> BytesOf(object query) => query as ReadOnlyMemory<byte>? ?? query as byte[];

    private static T? Decode<T>(ReadOnlyMemory<byte> bytes, Func<ReadOnlyMemory<byte>, T> decode, out string problem)
        where T : class
    {
        try
        {
            problem = string.Empty;
            return decode(bytes);
        }
        catch (MalformedMessageException malformed)
        {
            problem = $"this is no request of Raft.Persistence: {malformed.Message}";
            return null;
        }
    }

    private EntityResult Execute(EntityCommand command, long term, long timestamp) => command switch
    {
        StartImport start => ImportRules.Start(_store, start, term, timestamp),
        AppendEvents append => EventRules.Append(_store, append),
        DeleteEvents delete when EpochRules.HasEnded(_store, delete.Epoch) => new NotAccepted(EntityEpoch.Explain(delete.Entity)),
        SnapshotChange change when EpochRules.HasEnded(_store, change.Epoch) =>
            new NotAccepted(EntityEpoch.Explain(change.Entity)),
        DeleteEvents delete => EventRules.Delete(_store, delete),
        SaveSnapshotPart save => SnapshotRules.Save(_store, save),
        DeleteSnapshotRange delete => SnapshotRules.Delete(_store, delete),
        ImportEvents import => ImportRules.Import(_store, import),
        ImportSnapshotPart import => ImportRules.Import(_store, import.Save),
        _ => new NotAccepted($"no rule applies {command.GetType().Name}"),
    };
}
