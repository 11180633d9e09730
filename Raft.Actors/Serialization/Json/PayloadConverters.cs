using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Raft.Actors.Serialization.Json;

/// <summary>Supplies the converters that assemblies register with <see cref="PayloadConverterAttribute"/>.</summary>
/// <remarks>
/// The assemblies are searched when a type is first used, because only then is the assembly that uses it certain to be loaded.
/// </remarks>
internal sealed class PayloadConverters : JsonConverterFactory
{
    private static readonly ConditionalWeakTable<Assembly, JsonConverter[]> Registered = [];

    /// <summary>Returns whether the application has a converter for a type or for one of its base types.</summary>
    public static bool Exists(Type type) => type.IsDefined(typeof(JsonConverterAttribute), inherit: false)
        || Find(type) is not null || (type.BaseType is { } parent && parent != typeof(object) && Exists(parent));

    /// <summary>Returns the end of an error message, for a type that may belong to a library.</summary>
    public static string AdviceFor(Type type) =>
        $" (if you cannot change the type, write a class MyConverter : JsonConverter<{SourceNameOf(type)}>, and register it with "
        + "[assembly: PayloadConverter(typeof(MyConverter))])";

    public override bool CanConvert(Type typeToConvert) => Find(typeToConvert) is not null;

    public override JsonConverter? CreateConverter(Type typeToConvert, JsonSerializerOptions options)
    {
        var converter = Find(typeToConvert);
        return converter is JsonConverterFactory factory ? factory.CreateConverter(typeToConvert, options) : converter;
    }

    public static string SourceNameOf(Type type) => type.IsConstructedGenericType
        ? $"{type.Name.Split('`')[0]}<{string.Join(", ", type.GenericTypeArguments.Select(SourceNameOf))}>"
        : type.Name;

    public static JsonConverter? Find(Type type)
    {
        JsonConverter[] found =
        [
            .. ValueModel.AssembliesUsing(typeof(PayloadConverters).Assembly)
                .SelectMany(static assembly => Registered.GetValue(assembly, CreateConverters))
                .Where(converter => converter.CanConvert(type))
                .DistinctBy(static converter => converter.GetType()),
        ];
        return found.Length <= 1 ? found.FirstOrDefault() : throw new NotSupportedException(
            $"'{found[0].GetType()}' and '{found[1].GetType()}' both convert '{type}'; remove one [assembly: PayloadConverter]");
    }

    private static JsonConverter[] CreateConverters(Assembly assembly) =>
        [.. assembly.GetCustomAttributes<PayloadConverterAttribute>().Select(static attribute => Create(attribute.Converter))];

    private static JsonConverter Create(Type type) =>
        type.IsAssignableTo(typeof(JsonConverter))
        && type.GetConstructor(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic, []) is { } constructor
            ? (JsonConverter)constructor.Invoke(BindingFlags.DoNotWrapExceptions, binder: null, [], culture: null)
            : throw new NotSupportedException(
                $"[PayloadConverter(typeof({type}))] is invalid; name a JsonConverter with a parameterless constructor");
}
