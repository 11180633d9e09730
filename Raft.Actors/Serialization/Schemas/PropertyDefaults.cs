using System.IO.Hashing;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization.Metadata;
using Raft.Actors.Serialization.Json;

namespace Raft.Actors.Serialization.Schemas;

/// <summary>
/// Finds the value that a property has in an object that was stored without it. Its text has a line for each of its parts,
/// with the part's path before a tab. Only common parts are compared, because the value's own type may gain properties.
/// </summary>
internal static class PropertyDefaults
{
    /// <summary>The text of a default that is not a constant.</summary>
    public const string Varying = "(varying)";

    private const int MaxDepth = 16;
    private const int MaxLength = 1024;

    public static IEnumerable<JsonPropertyInfo> StoredPropertiesOf(JsonTypeInfo info) => JsonDefaults.DeclaredProperties(info)
        .Where(static property => property.Get is not null)
        .OrderBy(static property => property.Name, StringComparer.Ordinal);

    /// <summary>Returns a property's default, which is null if it cannot be created, and its text.</summary>
    public static (object? Value, string Text) Find(JsonTypeInfo owner, JsonPropertyInfo property)
    {
        var (value, text) = Read(owner, property);
        var field = FieldOf(property);
        var isVarying = text != Read(owner, property).Text || (field is not null && Initializers.UsesEnvironment(owner, field));
        return (value, isVarying ? Varying : text);
    }

    public static bool AreEqual(string one, string other)
    {
        var parts = PartsOf(one).ToLookup(static part => part.Path, static part => part.Value);
        return PartsOf(other).All(part => parts[part.Path].All(value => value == part.Value));
    }

    public static string Describe(string text) => text.Replace('\t', '=').Replace('\n', ' ');

    private static IEnumerable<(string Path, string Value)> PartsOf(string text) => text.Split('\n')
        .Select(static line => line.Split('\t') is [var path, var value] ? (path, value) : (string.Empty, line));

    private static FieldInfo? FieldOf(JsonPropertyInfo property) => property.AttributeProvider is PropertyInfo declared
        ? ValueModel.BackingFieldOf(declared)
        : property.AttributeProvider as FieldInfo;

    private static (object? Value, string Text) Read(JsonTypeInfo owner, JsonPropertyInfo property) =>
        TryRead(owner, property, CreateSample(owner, property))
        ?? TryRead(owner, property, [])
        ?? (JsonContract.IsFrameworkType(owner.Type) ? null : TryReadDeclared(owner, property))
        ?? (null, JsonSerializer.Serialize($"(declared as {property.AssociatedParameter?.DefaultValue})"));

    private static (object? Value, string Text)? TryRead(JsonTypeInfo owner, JsonPropertyInfo property, JsonObject stored) =>
        TryRead(property, () => property.Get!(JsonSerializer.Deserialize(stored.ToJsonString(), owner)!));

    /// <summary>Finds a default although the constructor rejects all samples; null if it is unknown.</summary>
    private static (object? Value, string Text)? TryReadDeclared(JsonTypeInfo owner, JsonPropertyInfo property)
    {
        var zero = JsonDefaults.ZeroOf(property.PropertyType);
        if (property.AssociatedParameter is { } parameter)
        {
            var declared = parameter.HasDefaultValue ? parameter.DefaultValue : null;
            return TryRead(property, () => MissingProperties.Replace(property, declared ?? zero));
        }

        if (FieldOf(property) is { } field && !Initializers.MayAssign(owner, field))
        {
            return TryRead(property, () => MissingProperties.Replace(property, zero));
        }

        // Zero may only mean that the constructor has failed before the assignment.
        var initial = TryRead(property, () => property.Get!(DeclaredComparers.Construct(owner)));
        return initial is { } found && !RuntimeHelpers.Equals(found.Value, zero) ? initial : null;
    }

    private static (object? Value, string Text)? TryRead(JsonPropertyInfo property, Func<object?> read)
    {
        try
        {
            var value = read();
            var text = ToText(string.Empty, value, JsonDefaults.ContractOf(property), depth: 0);
            return (value, text.Length <= MaxLength ? text : $"(hash {XxHash64.HashToUInt64(Encoding.UTF8.GetBytes(text)):x})");
        }
        catch (Exception rejected) when (rejected is not OutOfMemoryException)
        {
            // The application's constructor rejects the sample, or its converter a zeroed struct. The caller has a fallback.
            return null;
        }
    }

    /// <summary>An initializer may compute from the constructor's other arguments, and zeros would hide its factors.</summary>
    private static JsonObject CreateSample(JsonTypeInfo owner, JsonPropertyInfo omitted)
    {
        var sample = new JsonObject();
        foreach (var property in owner.Properties.Where(other => other != omitted && other.AssociatedParameter is not null))
        {
            var type = Nullable.GetUnderlyingType(property.PropertyType) ?? property.PropertyType;
            if (type == typeof(string))
            {
                sample[property.Name] = "Sample";
            }
            else if (!type.IsEnum && Type.GetTypeCode(type) is >= TypeCode.SByte and <= TypeCode.Decimal)
            {
                sample[property.Name] = 100;
            }
        }

        return sample;
    }

    private static string ToText(string path, object? value, JsonTypeInfo info, int depth)
    {
        var start = path.Length == 0 ? string.Empty : $"{path}\t";
        if (value is null || depth == MaxDepth)
        {
            return start + "null";
        }

        var isCollection = info.Kind != JsonTypeInfoKind.None || info.Converter is ICollectionConverter;
        if (isCollection && CollectionModel.Of(value.GetType()) is { } model)
        {
            var itemInfo = info.Options.GetTypeInfo(model.ItemType);
            var items = model.ItemsOf(value).Cast<object?>();

            // The order of a hashed collection differs between processes.
            var ordered = model.HasStableOrder(value)
                ? items
                : items.OrderBy(item => ToText(string.Empty, item, itemInfo, depth + 1), StringComparer.Ordinal);
            var lines = ordered.Select((item, index) => ToText($"{path}[{index}]", item, itemInfo, depth + 1)).ToList();
            return string.Join('\n', [$"{start}[{lines.Count}]", .. lines]);
        }

        if (info.Kind != JsonTypeInfoKind.Object)
        {
            return start + JsonSerializer.Serialize(value, info);
        }

        var derived = info.PolymorphismOptions?.DerivedTypes.FirstOrDefault(one => one.DerivedType == value.GetType());
        var properties = StoredPropertiesOf(info.Options.GetTypeInfo(value.GetType()))
            .Select(one => ToText($"{path}.{one.Name}", one.Get!(value), JsonDefaults.ContractOf(one), depth + 1));
        return string.Join('\n', [$"{start}{{{derived?.TypeDiscriminator}}}", .. properties]);
    }
}
