using System.Text.Json;
using Raft.Tables.Inspection;

namespace Raft.Commands;

/// <summary>Puts some properties of a row back as they were, and keeps the present text of all others.</summary>
internal static class PropertyRepair
{
    /// <summary>Returns why two lines cannot be merged; null if they can.</summary>
    public static string? FindObstacle(SourcedRow old, SourcedRow present, string[] names) =>
        old.Row.Version == present.Row.Version
            ? FindMissing(old, names) ?? FindMissing(present, names)
            : $"{old.Source} and {present.Source} have different versions, so a migration may have changed their meaning";

    public static RawJson Merge(RowLine old, RowLine present, string[] names)
    {
        var restored = PropertiesOf(old).Where(property => names.Contains(property.Name))
            .ToDictionary(static property => property.Name);

        // A property converts to its original text, with its name.
        var merged = PropertiesOf(present).Select(property => restored.GetValueOrDefault(property.Name, property).ToString());
        return new RawJson($"{{{string.Join(',', merged)}}}");
    }

    private static string? FindMissing(SourcedRow line, string[] required)
    {
        var names = PropertiesOf(line.Row).ConvertAll(static property => property.Name);
        return required.Except(names).FirstOrDefault() is { } missing
            ? $"{line.Source} has no property '{missing}' (it has {string.Join(", ", names.DefaultIfEmpty("none"))})"
            : null;
    }

    private static List<JsonProperty> PropertiesOf(RowLine row)
    {
        var value = JsonElement.Parse(row.Value?.Text ?? "null");
        return value.ValueKind == JsonValueKind.Object ? [.. value.EnumerateObject()] : [];
    }
}
