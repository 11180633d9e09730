using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using Raft.Tables.Formats;

namespace Raft.Tables.Inspection;

/// <summary>The sizes of a group's data.</summary>
/// <param name="Tables">The tables, including the root state.</param>
/// <param name="Bytes">The memory of all rows, including indexes, timers and messages.</param>
/// <param name="Timers">The timers.</param>
/// <param name="Outbox">The undelivered messages.</param>
internal sealed record DataSummary(List<TableSummary> Tables, long Bytes, EffectSummary Timers, EffectSummary Outbox)
{
    /// <summary>The handlers that the responding server has run, the most expensive first.</summary>
    public List<RequestSummary> Requests { get; init; } = [];

    public long IdempotencyKeys { get; init; }
}

internal sealed record TableSummary(string Name, string? KeyType, long Rows, long Bytes);

/// <summary>The number of timers or messages, and whether they are paused.</summary>
internal sealed record EffectSummary(int Count, int Parked, bool IsPaused, bool IsCopy, bool IsPausedBySetting);

/// <summary>A part of a list. The work for it is limited, so it may be empty although the list continues.</summary>
/// <param name="Items">The items.</param>
/// <param name="Next">The <see cref="DataQuery.After"/> of the next page; null at the end of the list.</param>
internal sealed record DataPage<T>(List<T> Items, byte[]? Next)
{
    /// <summary>On the last page of a history, where the log's changes end; otherwise null.</summary>
    public LogReach? Reach { get; init; }
}

/// <summary>How far back a group's log shows changes, and why no further.</summary>
internal sealed record LogReach(string Group, long Index, DateTimeOffset? Since, string Reason);

/// <summary>A row as stored. The version is the row's last migration.</summary>
internal sealed record RowView(string Table, string Key, int Version, RawJson Value);

/// <summary>An applied write of a row. A removal has no value.</summary>
internal sealed record ChangeView(long Index, DateTimeOffset At, string Command, bool Removed, RawJson? Value)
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
internal sealed record EffectView(string Id, string Type, string State, int Attempts, string? LastError)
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
