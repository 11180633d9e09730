using System.Collections;
using System.Globalization;
using System.Text.Json;
using Raft.Actors.Serialization.Json;

namespace Raft.TestKit.Checking;

/// <summary>
/// Computes the JSON shapes of objects, and compares them between releases. Each line of the samples file is either an object
/// as the library serializes it (<c>Shop.Reserve {"Item":"nail"}</c>) or an enum with its numeric values (<c>enum Shop.Size
/// {"Small":0}</c>).
/// </summary>
internal sealed class JsonShapes
{
    private const string Enumeration = "enum ";

    private readonly JsonContract _contract = JsonContract.Payloads;
    private readonly Dictionary<Type, JsonShape> _shapes = [];

    /// <summary>Creates an instance for the types of the current release.</summary>
    public JsonShapes(IEnumerable<Type> types)
    {
        foreach (var type in types)
        {
            JsonShape.Build(_contract.Require(type), _shapes);
        }
    }

    /// <summary>The samples-file lines of all enums that are reachable from the sample types, one line per enum.</summary>
    public IEnumerable<string> Enumerations => _shapes.Keys.Where(static type => type.IsEnum).Select(static type =>
        $"{Enumeration}{type.FullName} {JsonSerializer.Serialize(NumbersOf(type))}");

    /// <summary>Returns whether a line describes an enum rather than an object.</summary>
    public static bool IsEnumeration(string line) => line.StartsWith(Enumeration, StringComparison.Ordinal);

    /// <summary>Splits a line into its type name and its JSON value.</summary>
    public static (string Name, JsonElement Json) Parse(string line)
    {
        var end = line.IndexOf(' ', StringComparison.Ordinal);
        return (line[..end], JsonSerializer.Deserialize<JsonElement>(line[end..]));
    }

    /// <summary>Returns a sample's shape: its property paths without their values.</summary>
    public static string ShapeOf(string line)
    {
        if (IsEnumeration(line))
        {
            return line;
        }

        if (Parse(line) is var (name, json))
        {
            return string.Join(' ', PropertyPaths(name, json).Distinct());
        }

        return line;
    }

    /// <summary>
    /// Returns the paths of the properties whose values do not survive a round trip through the current release.
    /// </summary>
    /// <param name="path">The path of the object.</param>
    /// <param name="before">The object as an earlier release wrote it.</param>
    /// <param name="now">The object as the current release writes it after reading it.</param>
    public static IEnumerable<string> FindChangedProperties(string path, JsonElement before, JsonElement? now)
    {
        if (before.ValueKind == JsonValueKind.Null)
        {
            return [];
        }

        if (now is not { } kept || kept.ValueKind != before.ValueKind)
        {
            return [path];
        }

        return before.ValueKind switch
        {
            JsonValueKind.Object => DeclaredProperties(before).SelectMany(property =>
                kept.TryGetProperty(property.Name, out var same)
                    ? FindChangedProperties($"{path}.{property.Name}", property.Value, same)
                    : []),
            JsonValueKind.Array => before.EnumerateArray().SelectMany((element, index) => FindChangedProperties(
                path, element, index < kept.GetArrayLength() ? kept[index] : null)),
            _ => JsonElement.DeepEquals(before, kept) || IsSameInstant(before, kept) ? [] : [path],
        };
    }

    /// <summary>Returns the paths of the non-nullable properties that are null in an object.</summary>
    public IEnumerable<string> FindUnexpectedNulls(string path, object value)
    {
        if (value is string)
        {
            return [];
        }

        if (value is IEnumerable many)
        {
            return many.Cast<object?>().OfType<object>().SelectMany(element => FindUnexpectedNulls(path, element));
        }

        var properties = JsonDefaults.DeclaredProperties(_contract.GetTypeInfo(value.GetType()));
        return properties.SelectMany(property => property.Get!(value) switch
        {
            { } content => FindUnexpectedNulls($"{path}.{property.Name}", content),
            null when property.AssociatedParameter?.IsNullable ?? property.IsSetNullable => [],
            null => [$"{path}.{property.Name}"],
        });
    }

    /// <summary>
    /// Reports enum members whose numeric value has changed, which would change the meaning of existing log entries.
    /// </summary>
    public IEnumerable<string> FindEnumChanges(string line)
    {
        var (name, before) = Parse(line[Enumeration.Length..]);
        if (_shapes.Keys.FirstOrDefault(type => type.IsEnum && type.FullName == name) is not { } type)
        {
            yield break;
        }

        var now = NumbersOf(type);
        foreach (var member in before.EnumerateObject())
        {
            if (now.TryGetValue(member.Name, out var number) && number != member.Value.GetDecimal())
            {
                yield return
                    $"{name}.{member.Name} changed from {member.Value} to {number}: enums are stored as numbers, so restore "
                        + "the old value";
            }
        }
    }

    /// <summary>
    /// Returns whether two strings denote the same instant. A DateTime that was changed to a DateTimeOffset writes +00:00
    /// instead of Z.
    /// </summary>
    private static bool IsSameInstant(JsonElement before, JsonElement now) =>
        before.ValueKind == JsonValueKind.String
        && before.TryGetDateTimeOffset(out var was) && now.TryGetDateTimeOffset(out var moment) && was == moment;

    private static IEnumerable<JsonProperty> DeclaredProperties(JsonElement json) =>
        json.EnumerateObject().Where(static property => property.Name != JsonDefaults.PropertyName);

    private static Dictionary<string, decimal> NumbersOf(Type type) => Enum.GetNames(type).ToDictionary(
        static name => name, name => Convert.ToDecimal(Enum.Parse(type, name), CultureInfo.InvariantCulture));

    private static IEnumerable<string> PropertyPaths(string path, JsonElement json) => json.ValueKind switch
    {
        JsonValueKind.Object =>
            DeclaredProperties(json).SelectMany(property => PropertyPaths($"{path}.{property.Name}", property.Value)),
        JsonValueKind.Array => json.EnumerateArray().SelectMany(element => PropertyPaths(path, element)),
        _ => [path],
    };
}
