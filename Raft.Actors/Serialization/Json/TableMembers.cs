using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Serialization.Json;

/// <summary>Keeps tables out of JSON: it omits those of a state's root, and refuses to convert any other.</summary>
internal sealed class TableMembers : JsonConverterFactory
{
    public const string Misplaced =
        "a table can only be a field or property of the state itself; move it there, or use a list or a dictionary";

    public static bool IsTable(Type type) => type.IsAssignableTo(typeof(ITable));

    /// <summary>A contract modifier that omits the root's tables. A constructor receives null for each.</summary>
    public static void Omit(JsonTypeInfo info, Type? root)
    {
        if (info.Type != root)
        {
            return;
        }

        foreach (var property in info.Properties)
        {
            if (IsTable(property.PropertyType))
            {
                // With a setter, a collection that an earlier release stored under this name is reported and not skipped.
                property.Get = null;
                property.Set = static (_, _) => throw NotStoredAsTable();
            }
        }
    }

    public override bool CanConvert(Type typeToConvert) => IsTable(typeToConvert);

    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options) =>
        (JsonConverter)Activator.CreateInstance(typeof(RefusingConverter<>).MakeGenericType(typeToConvert))!;

    private static JsonException NotStoredAsTable() => new("it is a table, but was stored as a value");

    private sealed class RefusingConverter<T> : JsonConverter<T>
    {
        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            throw NotStoredAsTable();

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            throw new NotSupportedException(Misplaced);
    }
}
