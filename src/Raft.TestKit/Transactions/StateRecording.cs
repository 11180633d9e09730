using System.Text;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using Raft.Actors.Protocol.Payloads;
using Raft.Tables.Outbox;
using Raft.Tables.Rows;
using Raft.Tables.Schemas;
using Raft.Tables.Tables;
using Raft.Tables.Timers;
using Raft.Tables.Transactions;
using Raft.TestKit.World;

namespace Raft.TestKit.Transactions;

/// <summary>Writes and reads the file of <see cref="ReleaseCheck.ReadState"/>: a line of JSON for each stored value.</summary>
/// <param name="machine">An empty state machine of this release.</param>
/// <param name="messageTypes">The types that this release's outbox handlers take.</param>
internal sealed class StateRecording(TypedStateMachine machine, IEnumerable<Type> messageTypes)
{
    private static readonly JsonSerializerOptions Options = new()
    {
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        RespectRequiredConstructorParameters = true,
        Converters = { new JsonStringEnumConverter() },
    };

    private readonly PayloadCodec _commands = TypedPayloads.CodecOf(machine.MessageTypes);
    private readonly PayloadCodec _messages = TypedPayloads.CodecOf(messageTypes);
    private SchemaCatalog _schemas = SchemaCatalog.Empty;

    /// <summary>Runs commands, and returns a line for each value that they wrote, also if a later one removed it.</summary>
    /// <exception cref="StateMachineCheckException">All commands of a type failed, so their rows would go unchecked.</exception>
    public string[] Record(IEnumerable<object> commands)
    {
        var outcomes = commands.Select(Run).OfType<LoggedEvaluation>().ToList();
        var byType = outcomes.GroupBy(static outcome => outcome.Name);
        var failing = byType.FirstOrDefault(static all => all.All(static outcome => outcome is FailedEvaluation));
        if (failing?.First() is FailedEvaluation failed)
        {
            throw new StateMachineCheckException(
                $"Every {failed.Name} failed, so pass one that succeeds: {failed.Failure!.Reason}", failed.Exception);
        }

        var samples = outcomes.SelectMany(static outcome => outcome.Writes).Select(ToSample).OfType<Sample>().ToList();
        var schemas = new Sample(RowKind.Schema, Convert.ToBase64String(_schemas.Encode()));
        return [.. samples.Append(schemas).Select(static sample => JsonSerializer.Serialize(sample, Options)).Distinct()];
    }

    /// <summary>Returns why this release cannot read a line; null if it can.</summary>
    public string? FindProblem(string line)
    {
        Sample? sample = null;
        try
        {
            sample = JsonSerializer.Deserialize<Sample>(line, Options)!;
            return Read(sample);
        }
        catch (Exception cause)
        {
            return $"{sample?.Description ?? "a line of the file"} cannot be read: {cause.Message}";
        }
    }

    private static Sample ToSample(RowKind kind, RowValue row) =>
        new(kind, Encoding.UTF8.GetString(row.Json.Span)) { Version = row.Version };

    private static Sample ToSample(RowKind kind, EncodedPayload payload)
    {
        var bytes = payload.Bytes.Span;
        var text = payload.Format == PayloadFormat.Json ? Encoding.UTF8.GetString(bytes) : Convert.ToBase64String(bytes);
        return new Sample(kind, text) { Format = payload.Format };
    }

    private static string? ReadRow(Sample sample, RowType type, List<IndexDefinition> indexes)
    {
        var row = new RowValue(sample.Version ?? 0, [], Encoding.UTF8.GetBytes(sample.Value));
        var value = type.Read(row);
        indexes.ForEach(index => index.FindKeys(value));
        return type.FindUnknown(row) is { } unknown
            ? $"{sample.Description} has data in '{unknown}', which this release does not see. If the property was renamed, give "
                + "it [PayloadName] with the old name; if it was removed on purpose, give its type [RemovedProperty]"
            : null;
    }

    private Evaluation Run(object command, int position)
    {
        var id = new TransactionId(Term: 1, position + 1);
        var logTime = id.Counter * 1000;
        var timestamp = SimulatedScheduler.Epoch.ToUnixTimeMilliseconds() + logTime;
        var level = new SchemaLevel(machine.Schema.Version, string.Empty);
        var input = new TransactionInput(
            id, _commands.Encode(command), machine.Rows.Store, timestamp, logTime, level, _commands, int.MaxValue);
        var evaluation = new CommandRun(machine, input).Evaluate();
        foreach (var row in (evaluation as LoggedEvaluation)?.Writes ?? [])
        {
            machine.Rows.Apply(row.ToWrite());
        }

        _schemas = SchemaCatalog.Merge(_schemas, machine.Rows.Catalog);
        return evaluation;
    }

    private Sample? ToSample(StoredRow row) => RowKeys.KindOf(row.KeySpan) switch
    {
        _ when row.IsTombstone => null,
        RowKind.Root => ToSample(RowKind.Root, RowValue.Decode(row.Value)),
        RowKind.Timer => ToSample(RowKind.Timer, TimerRows.ReadTimer(row).Command),
        RowKind.Outbox => ToSample(RowKind.Outbox, MessageRows.ReadMessage(row).Payload),
        RowKind.Table when machine.Schema.Tables.Find(candidate => row.KeySpan.StartsWith(candidate.Prefix)) is { } table =>
            ToSample(RowKind.Table, RowValue.Decode(row.Value)) with { Table = table.Name },
        _ => null,
    };

    private string? FindConflict(SchemaCatalog catalog) => machine.Compare(catalog, outbox: null).For(hasServed: false)
        ?? catalog.Entries
        .Where(static entry => entry.Kind == RowKind.Outbox)
        .Select(entry => EffectSchemas.FindConflict(_messages, entry.Type))
        .FirstOrDefault(static conflict => conflict is not null);

    private string? Read(Sample sample)
    {
        switch (sample.Kind)
        {
            case RowKind.Root:
                return machine.Schema.Root is { } root ? ReadRow(sample, root, []) : "the state is now a table; keep its class";
            case RowKind.Schema:
                return FindConflict(SchemaCatalog.Decode(Convert.FromBase64String(sample.Value)));
            case RowKind.Timer:
                var timer = new PendingTimer(default, "recorded", Due: 0, IsWallClock: false, sample.ToPayload());
                var command = machine.Handlers.DecodeTimerCommand(timer);
                return ((ITypedSource)machine).GetRejection(command);
            case RowKind.Outbox:
                _messages.DecodeResult(sample.ToPayload());
                return null;
            default:
                return ReadTableRow(sample);
        }
    }

    private string? ReadTableRow(Sample sample)
    {
        if (machine.Schema.Tables.Find(candidate => candidate.Name == sample.Table) is not { } table)
        {
            return $"the table {sample.Table} is missing. If it was renamed, give it [PayloadName(\"{sample.Table}\")]";
        }

        return ReadRow(sample, table.Rows, table.Indexes);
    }

    private sealed record Sample(RowKind Kind, string Value)
    {
        public string? Table { get; init; }

        public int? Version { get; init; }

        public PayloadFormat? Format { get; init; }

        [JsonIgnore]
        public string Description => Kind switch
        {
            RowKind.Timer => "a timer",
            RowKind.Outbox => "a message (pass its type to ReadState)",
            _ when Table is null => "the state",
            _ => $"a row of {Table}",
        };

        public EncodedPayload ToPayload() =>
            new(Format!.Value, Format == PayloadFormat.Json ? Encoding.UTF8.GetBytes(Value) : Convert.FromBase64String(Value));
    }
}
