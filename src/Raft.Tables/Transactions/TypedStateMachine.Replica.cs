using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Serialization.Schemas;
using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Formats;
using Raft.Tables.Outbox;
using Raft.Tables.Releases;
using Raft.Tables.Rows;
using Raft.Tables.Schemas;
using Raft.Tables.Tables;
using Raft.Tables.Transactions;

namespace Raft;

/// <summary>The side that the library calls: it applies transactions, runs queries, and offers its rows for evaluation.</summary>
public abstract partial class TypedStateMachine
    : IStateMachine, IVersionedStateMachine, IRestoreObserver, IDiskReserveRule, IOperatorRule, ITypedSource, IContractSource
{
    private TableFeed? _feed;
    private (SchemaCatalog? Catalog, SchemaVerdict Verdict) _lastComparison;
    private volatile Transaction? _current;

    RequestContract? IContractSource.Contract => Handlers.Contract;

    int IVersionedStateMachine.SupportedVersion => Schema.Version;

    ITimerQueue ITypedSource.Timers => Rows.Timers;

    IStateMachine ITypedSource.Machine => this;

    internal AppliedRows Rows { get; } = new();

    /// <summary>Sees the transactions in a test; null in production.</summary>
    internal ITransactionObserver? Observer { get; set; }

    /// <summary>The server's <see cref="WriterStamp.Build"/> and its handlers of messages; null outside of a server.</summary>
    internal (ulong Build, OutboxTarget Outbox)? ServingRelease { get; set; }

    /// <summary>The running transaction, or the last one, which refuses any use.</summary>
    private protected Transaction Current => _current ?? throw new InvalidOperationException(
        $"{GetType().Name} uses its state outside of a handler. To start with another state, pass it to the base constructor.");

    /// <summary>
    /// Whether the leader has yet to run the application's code that begins the state, or continues a rewound one.
    /// </summary>
    private bool IsEpochDue => !Rows.Header.IsInitialized || (Rows.Header.DueEpoch is not null && _observesEpochs);

    // What is never logged need not suit other servers.
    private static SchemaLevel LocalLevel => new(int.MaxValue, string.Empty) { HasServed = true };

    object? IStateMachine.Apply(in Command command)
    {
        if (command.Value is not TransactionLink link)
        {
            throw new PayloadException(
                $"{GetType().Name} applies only transactions, but this is a command of a low-level state machine; in a "
                + "test, send commands through a RaftTestGroup");
        }

        return Apply(Decode(link), command.Revision);
    }

    /// <summary>Applies a transaction's writes, and returns its result or its failure.</summary>
    internal object? Apply(TransactionRecord transaction, long revision)
    {
        Observer?.OnApplying(this, transaction);
        var schemaChanges = Rows.Schemas.Changes;
        _feed?.Begin();
        foreach (var write in transaction.Writes)
        {
            if (Rows.Apply(write) is { } row && !transaction.IsBackfill)
            {
                _feed?.Add(row);
            }
        }

        _feed?.Publish(revision);
        Rows.Check?.OnApplied(transaction, Rows.Stamp);
        if (Rows.Schemas.Changes != schemaChanges)
        {
            Rows.Check?.OnSchemasChanged();
        }

        Observer?.OnApplied(this, transaction);
        return transaction.Failure ?? CopyResult(transaction.Result);
    }

    object? IStateMachine.Query(object query)
    {
        if (EffectFormat.IsTablesQuery(query))
        {
            return EffectFormat.WriteTables(Schema.Tables.ConvertAll(static table => new TableListEntry(
                table.Name, [.. table.Schemas.Declared.Entries.Select(static entry => (entry.Version, entry.Type.Id))])));
        }

        if (TablePage.IsQuery(query))
        {
            return ReadPage((ReadOnlyMemory<byte>)query);
        }

        if (EffectFormat.ReadSchemaQuery(query) is { } id)
        {
            var declared = Schema.Catalog.Entries.FirstOrDefault(entry => entry.Type.Id == id)?.Type;
            return (SchemaRows.Find(Rows.Store, id) ?? declared)?.Stored.Bytes;
        }

        // Servers run the application's queries on views. Only the test kits query a state machine itself.
        return FindQueryObstacle() is { } obstacle
            ? throw new CommandRefusedException(obstacle)
            : RunQuery(query, BeginRead(Rows.Reader, Rows.Check, hasServed: true));
    }

    IStateMachineSnapshot IStateMachine.TakeSnapshot() => new RowSnapshot(Rows.Store.TakeView());

    IStateMachineRestore IStateMachine.BeginRestore() => Rows.BeginLoad(
        catalog => Compare(catalog, outbox: null).Conflict is { } conflict
            ? $"the running release would misread this backup, so restore it into a cluster of its own release ({conflict})"
            : null,
        FindDoubtOfRestore);

    void IRestoreObserver.OnEpochStarted(Epoch epoch) => Rows.StartEpoch(epoch);

    void IRestoreObserver.OnRestored(long revision) => ReleaseRows();

    bool IDiskReserveRule.MayUseDiskReserve(object command, ReadOnlyMemory<byte> extensions) =>
        command is IRaftCommand typed ? MayUseDiskReserve(typed) : !RowEditFormat.MayAddData(DataFormat.BytesOf(command));

    bool IOperatorRule.RequiresOperator(ReadOnlySpan<byte> command) => EffectFormat.IsCommand(command);

    string? ITypedSource.GetRejection(object command)
    {
        var isKnown = command is ReadOnlyMemory<byte> bytes
            ? EffectFormat.IsCommand(bytes.Span)
            : Handlers.FindCommand(command) is not null;
        return isKnown ? null : Handlers.DescribeMissing("command", command);
    }

    /// <summary>Returns the library's command that is due, which begins an epoch or is a step of a backfill; or null.</summary>
    /// <param name="level">How this server stores rows.</param>
    /// <param name="mayBackfill">False while the result would not fit into the quota.</param>
    internal Apply? FindMaintenance(SchemaLevel level, bool mayBackfill)
    {
        // A release with a conflict must leave the data as it is.
        if (!level.HasConflict && Rows.RecordedVersion != level.Version && !Schema.IsUnrecorded(Rows.Store, level))
        {
            Rows.RecordedVersion = level.Version;
        }

        if (IsEpochDue || (!level.HasConflict && (Rows.Header.IsPauseDue || Rows.RecordedVersion != level.Version)))
        {
            return new Apply(EffectFormat.WriteMaintenance(isBackfill: false));
        }

        var isDue = mayBackfill && !level.HasConflict && GetBackfill(level).IsDue;
        return isDue ? new Apply(EffectFormat.WriteMaintenance(isBackfill: true)) : null;
    }

    /// <summary>Returns why this release cannot use the rows as they are stored; null if it can.</summary>
    /// <param name="outbox">This release's handlers of messages. It must be the same in each call.</param>
    /// <param name="hasServed">See <see cref="SchemaLevel.HasServed"/>. It never becomes false again.</param>
    internal string? FindConflict(OutboxTarget? outbox, bool hasServed)
    {
        if (Rows.Schemas.IsKnownCompatible)
        {
            return null;
        }

        if (!ReferenceEquals(_lastComparison.Catalog, Rows.Catalog))
        {
            _lastComparison = (Rows.Catalog, Compare(Rows.Catalog, outbox) with { Doubt = Schema.FindDoubt(Rows.Store) });
        }

        var conflict = _lastComparison.Verdict.For(hasServed);
        if (conflict is null)
        {
            Rows.Schemas.MarkCompatible();
        }

        return conflict;
    }

    /// <inheritdoc cref="StateSchema.Compare" path="/summary"/>
    /// <param name="catalog">The schemas of this state, or of a backup or a recording.</param>
    /// <param name="outbox">This release's handlers of messages; null to leave the messages out.</param>
    internal SchemaVerdict Compare(SchemaCatalog catalog, OutboxTarget? outbox)
    {
        var effects = catalog.Entries.Select(entry => new SchemaVerdict(entry.Kind switch
        {
            RowKind.Timer => Handlers.FindConflict(entry.Type),
            RowKind.Outbox => outbox?.FindConflict(entry.Type),
            _ => null,
        }));
        return effects.Aggregate(Schema.Compare(catalog), SchemaVerdict.Combine);
    }

    /// <summary>Returns a typed state machine itself, or the one in a test's wrapper; null for any other.</summary>
    internal static TypedStateMachine? Unwrap(IStateMachine? machine) => (machine as ITypedSource)?.Machine as TypedStateMachine;

    /// <summary>Connects a typed state machine to the feed of its server. Other state machines are left alone.</summary>
    /// <param name="machine">A new state machine.</param>
    /// <param name="feed">The feed; null if the group cannot be watched.</param>
    internal static IStateMachine Attach(IStateMachine machine, ChangeFeed? feed)
    {
        if (machine is TypedStateMachine typed && feed is not null)
        {
            typed._feed = new TableFeed(feed, typed.Rows);
        }

        return machine;
    }

    /// <summary>
    /// Refuses a state machine whose types or initial state cannot be stored, before it has accepted a command.
    /// </summary>
    /// <exception cref="RaftConfigurationException">It is refused.</exception>
    internal TypedStateMachine Validate() => Declare(() =>
    {
        Schema.Validate();
        var transaction = new Transaction(new RowTree(), LocalLevel);
        Schema.WriteInitialState(transaction);
        _ = transaction.GetWrites();
        return this;
    });

    /// <summary>Creates a state machine for its declarations, and refuses a factory that a server could not use.</summary>
    /// <inheritdoc cref="Validate" path="/exception"/>
    internal static TypedStateMachine CreateValidated(Func<TypedStateMachine> factory)
    {
        var machine = factory().Validate();
        machine.RequireDistinctFrom(factory());
        return machine;
    }

    /// <summary>Refuses the factory that has returned both this instance and another, if they are the same.</summary>
    /// <exception cref="RaftConfigurationException">It is refused.</exception>
    internal void RequireDistinctFrom(TypedStateMachine? other)
    {
        if (ReferenceEquals(this, other))
        {
            throw new RaftConfigurationException(
                $"the factory of {GetType().Name} returns one instance, but queries need their own; let it create a new one "
                + "each time");
        }
    }

    /// <summary>Returns the check of the applied rows, and begins it if they are new.</summary>
    /// <param name="build">See <see cref="SchemaLevel.Build"/>. It must be the same in each call.</param>
    internal DataCheck GetCheck(string build) => Rows.Check ??= CreateCheck(build);

    internal DataCheck CreateCheck(string build) => new(Rows.Store, Schema, IdentifyBuild(build));

    /// <summary>Returns the <see cref="WriterStamp.Build"/> for a <see cref="SchemaLevel.Build"/>.</summary>
    internal ulong IdentifyBuild(string build) => Schema.IdentifyBuild($"{build} {GetType()}");

    internal Backfill GetBackfill(SchemaLevel level) => new(Schema, GetCheck(level.Build), level);

    /// <summary>Makes a transaction the one that the state and its tables use.</summary>
    internal Transaction Begin(Transaction transaction)
    {
        _current?.End();
        _current = transaction;
        return transaction;
    }

    /// <summary>Returns why no query can run yet; null if they can.</summary>
    internal Unavailable? FindQueryObstacle() => IsEpochDue
        ? new Unavailable("the leader has yet to store the initial state, or to run OnEpochStarted; if that lasts, see its log")
        : null;

    /// <summary>Begins a read-only transaction on the rows of this instance, or of another.</summary>
    internal Transaction BeginRead(IRowReader rows, ILocalIndexes? indexes, bool hasServed) =>
        Begin(new Transaction(rows, LocalLevel with { HasServed = hasServed }) { LocalIndexes = indexes, IsReadOnly = true });

    /// <summary>Runs a query's handler. The transaction stays open, because a lazy result reads rows when it is copied.</summary>
    internal object? RunQuery(object query, Transaction transaction)
    {
        var handler = Handlers.FindQuery(query) ?? throw new InvalidOperationException(Handlers.DescribeMissing("query", query));
        try
        {
            return handler(query);
        }
        finally
        {
            transaction.ThrowIfAborted();
        }
    }

    /// <summary>Drops the last transaction, which would keep its rows in memory after they were replaced.</summary>
    internal void ReleaseRows() => Begin(new Transaction(Rows.Store, LocalLevel)).End();

    /// <summary>Stores the initial state and calls <see cref="OnEpochStarted"/>, unless an earlier transaction has.</summary>
    internal void RunDueEpoch(Transaction transaction, TransactionInput input)
    {
        var header = StateHeader.Read(transaction);
        if (header is { IsInitialized: true, DueEpoch: null })
        {
            return;
        }

        if (header.DueEpoch is not { } epoch)
        {
            epoch = new Epoch(EpochCause.Bootstrap, 0, input.LogTimestamp, input.LogTime);
            epoch = epoch with { Revision = epoch.ContinueAfter(0) };
        }

        transaction.Write(new StateHeader(IsInitialized: true, Math.Max(header.LastNumber, epoch.Revision), null).ToRow());
        if (!header.IsInitialized)
        {
            Schema.WriteInitialState(transaction);
        }

        if (EffectControl.Read(transaction) is { Origin: null } control)
        {
            transaction.Write((control with { Origin = $"{input.Outbox?.Group}-{epoch.Revision}" }).ToRow());
        }

        // The lost majority may have sent the same messages, and the recovery may be a rehearsal beside the original.
        if (header.IsPauseDue)
        {
            transaction.Write((EffectControl.Read(transaction) with { Paused = EffectKinds.All, IsCopy = true }).ToRow());
        }

        OnEpochStarted(epoch);
    }

    private static TransactionRecord Decode(TransactionLink link)
    {
        try
        {
            return TransactionFormat.Decode(link.Data)!;
        }
        catch (MalformedMessageException malformed)
        {
            throw new PayloadException(malformed.Message, malformed);
        }
    }

    // The session retains the result, and a slice would keep the whole entry in memory.
    private static object? CopyResult(EncodedPayload result) => result.Format switch
    {
        PayloadFormat.Null => null,
        PayloadFormat.Bytes => result.Bytes,
        _ => result with { Bytes = result.Bytes.ToArray() },
    };

    /// <summary>Judges a backup's rows like a deploy. To a build that has served them, its own history is no mistake.</summary>
    private string? FindDoubtOfRestore(IRowReader rows, SchemaCatalog catalog)
    {
        var hasServed = ServingRelease is var (build, _) && WriterStamp.Read(rows)?.ServedBuilds.Contains(build) == true;
        return (Compare(catalog, ServingRelease?.Outbox) with { Doubt = Schema.FindDoubt(rows) }).For(hasServed);
    }

    private byte[] ReadPage(ReadOnlyMemory<byte> query)
    {
        if (IsEpochDue)
        {
            throw new CommandRefusedException(new Unavailable("the leader has yet to begin the epoch; see its log"));
        }

        var rows = new Transaction(Rows.Store, LocalLevel);
        return TablePage.Run(query, rows, lastChange: _feed?.Last ?? long.MaxValue);
    }
}
