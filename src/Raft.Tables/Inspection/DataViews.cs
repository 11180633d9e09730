using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Raft.Tables.Formats;

namespace Raft.Tables.Inspection;

/// <summary>The sizes of a group's data, or of that in some of its slots.</summary>
/// <param name="Tables">The tables, including the root state.</param>
/// <param name="Bytes">The memory of all rows, including indexes, timers and messages.</param>
/// <param name="Timers">The timers.</param>
/// <param name="Outbox">The undelivered messages.</param>
internal sealed record DataSummary(List<TableSummary> Tables, long Bytes, EffectSummary Timers, EffectSummary Outbox)
{
    /// <summary>The handlers that the responding servers have run, the most expensive first.</summary>
    public List<RequestSummary> Requests { get; init; } = [];

    public long IdempotencyKeys { get; init; }

    public static DataSummary Sum(IReadOnlyCollection<DataSummary> parts)
    {
        var tables = parts.SelectMany(static part => part.Tables)
            .GroupBy(static table => table.Name)
            .OrderBy(static same => same.Key, StringComparer.Ordinal)
            .Select(static same => same.Aggregate(static (sum, next) =>
                sum with { Rows = sum.Rows + next.Rows, Bytes = sum.Bytes + next.Bytes }));
        var requests = parts.SelectMany(static part => part.Requests)
            .GroupBy(static one => one.Type, static (_, same) => same.Aggregate(RequestSummary.Add))
            .OrderByDescending(static one => one.TotalSeconds);
        return new DataSummary(
            [.. tables],
            parts.Sum(static part => part.Bytes),
            parts.Select(static part => part.Timers).Aggregate(EffectSummary.Add),
            parts.Select(static part => part.Outbox).Aggregate(EffectSummary.Add))
        {
            Requests = [.. requests],
            IdempotencyKeys = parts.Sum(static part => part.IdempotencyKeys),
        };
    }
}

internal sealed record TableSummary(string Name, string? KeyType, long Rows, long Bytes);

/// <summary>The number of timers or messages, and whether they are paused in any slot.</summary>
internal sealed record EffectSummary(int Count, int Parked, bool IsPaused, bool IsCopy, bool IsPausedBySetting)
{
    public static EffectSummary Add(EffectSummary one, EffectSummary other) => new(
        one.Count + other.Count,
        one.Parked + other.Parked,
        one.IsPaused || other.IsPaused,
        one.IsCopy || other.IsCopy,
        one.IsPausedBySetting || other.IsPausedBySetting);
}

/// <summary>Where a list continues: at the start of a slot, or after a position in it.</summary>
internal sealed record DataCursor(int Slot, byte[]? After);

/// <summary>A part of a list. The work for it is limited, so it may be empty although the list continues.</summary>
internal sealed record DataPage<T>(List<T> Items, DataCursor? Next)
{
    /// <summary>In a history, the logs that this page has read to their start.</summary>
    public List<LogReach> Reach { get; init; } = [];
}

/// <summary>How far back a group's or partition's log shows changes, and why no further.</summary>
internal sealed record LogReach(string Group, long Index, DateTimeOffset? Since, string Reason);

/// <summary>A row as stored. The slot is null in an unpartitioned group, and the version is the row's last migration.</summary>
internal sealed record RowView(string Table, int? Slot, string Key, int Version, RawJson Value);

/// <summary>An applied write of a row. A removal has no value.</summary>
internal sealed record ChangeView(long Index, int? Slot, DateTimeOffset At, string Command, bool Removed, RawJson? Value)
{
    /// <summary>The last migration that the value has passed; null for a removal.</summary>
    public int? Version { get; init; }

    /// <summary>The members that differ from the row's previous value; null if that is not known.</summary>
    public List<string>? Changed { get; init; }

    public ChangeView CompareWith(ChangeView? previous)
    {
        if (Parse(Value) is not JsonObject after || Parse(previous?.Value) is not JsonObject before)
        {
            return this;
        }

        var changed = after.Concat(before).Select(static member => member.Key).Distinct()
            .Where(name => !JsonNode.DeepEquals(before[name], after[name]))
            .Select(name => $"{name}: {Preview(before[name])} -> {Preview(after[name])}");
        return this with { Changed = [.. changed] };

        static JsonNode? Parse(RawJson? json) => JsonNode.Parse(json?.Text ?? "null");

        static string Preview(JsonNode? member) => (member?.ToJsonString() ?? "null") is { Length: <= 60 } text ? text : "...";
    }
}

/// <summary>A pending timer, whose ID is its name, or an undelivered message.</summary>
internal sealed record EffectView(string Id, int? Slot, string Type, string State, int Attempts, string? LastError)
{
    public string? OrderingKey { get; init; }

    public DateTimeOffset? SentAt { get; init; }

    public DateTimeOffset? DueAt { get; init; }

    public string? Recurrence { get; init; }

    /// <inheritdoc cref="EffectChange.TimerNumber"/>
    public long? TimerNumber { get; init; }

    public RawJson? Body { get; init; }
}

/// <summary>Stored JSON that is passed on unchanged, so that it keeps its size and the digits of its numbers.</summary>
[JsonConverter(typeof(Converter))]
internal sealed record RawJson(string Text)
{
    public static RawJson Of(ReadOnlySpan<byte> json) => new(Encoding.UTF8.GetString(json));

    internal sealed class Converter : JsonConverter<RawJson>
    {
        // A root state may be null.
        public override bool HandleNull => true;

        public override RawJson Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            new(JsonElement.ParseValue(ref reader).GetRawText());

        public override void Write(Utf8JsonWriter writer, RawJson value, JsonSerializerOptions options)
        {
            // The writer's own validation allows only 64 levels, whatever its options say. A row alone may have as many.
            using var valid = JsonDocument.Parse(value.Text, new JsonDocumentOptions { MaxDepth = DataFormat.Options.MaxDepth });
            writer.WriteRawValue(value.Text, skipInputValidation: true);
        }
    }
}
