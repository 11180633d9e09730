using System.Text;
using System.Text.Json;
using System.Text.Unicode;
using Raft.Hosting.Entities;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Inspection;

/// <summary>Describes stored data and commands for an operator. It runs no serializer.</summary>
internal static class EntityViews
{
    public static EventInfo Of(StoredEvent stored)
    {
        var data = stored.Data;
        return new EventInfo(
            stored.Entity, data.Number, stored.Position, TimeOf(data.Timestamp), data.Tags, data.Serializer,
            data.SerializerManifest, data.AdapterManifest, data.Payload.Length, JsonTextOf(data.Payload.Span));
    }

    public static EntitySnapshotInfo Of(string entity, SnapshotHeader header, ReadOnlySpan<byte> firstPart) => new(
        entity, header.Number, TimeOf(header.Timestamp), header.Serializer, header.Manifest, header.Parts,
        header.Parts == 1 ? JsonTextOf(firstPart) : null);

    /// <summary>Returns a command's line in <c>archive log</c>.</summary>
    public static string Describe(EntityCommand command) => command switch
    {
        AppendEvents append => "AppendEvents " + string.Join(
            ", ", append.Writes.SelectMany(static write => write.Events.Select(data => Describe(write.Entity, data)))),
        ImportEvents import => $"ImportEvents {import.Entity} up to #{import.Highest} "
            + string.Join(", ", import.Events.Select(static stored => Describe(stored.Entity, stored.Data))),
        DeleteEvents delete => $"DeleteEvents {delete.Entity} up to #{delete.To}",
        SaveSnapshotPart save => $"SaveSnapshot {save.Entity} #{save.Header.Number} {save.Header.Manifest}".TrimEnd(),
        ImportSnapshotPart import => $"ImportSnapshot {import.Save.Entity} #{import.Save.Header.Number}",
        DeleteSnapshotRange delete => $"DeleteSnapshots {delete.Entity}",
        _ => command.GetType().Name,
    };

    // Akka's default serializer has no manifest. It names the event's type in the payload.
    private static string Describe(string entity, EventData data)
    {
        var json = JsonTextOf(data.Payload.Span);
        string?[] parts = [entity, $"#{data.Number}", data.SerializerManifest, data.AdapterManifest, json];
        return string.Join(' ', parts.Where(static part => !string.IsNullOrEmpty(part))).ReplaceLineEndings(" ");
    }

    private static DateTimeOffset? TimeOf(long ticks) =>
        ticks >= DateTime.UnixEpoch.Ticks && ticks <= DateTime.MaxValue.Ticks ? new DateTimeOffset(ticks, TimeSpan.Zero) : null;

    private static string? JsonTextOf(ReadOnlySpan<byte> payload)
    {
        var reader = new Utf8JsonReader(payload, new JsonReaderOptions { MaxDepth = int.MaxValue });
        try
        {
            var isJson = Utf8.IsValid(payload) && reader.Read() && reader.TrySkip() && !reader.Read();
            return isJson ? Encoding.UTF8.GetString(payload) : null;
        }
        catch (JsonException)
        {
            return null;
        }
    }
}
