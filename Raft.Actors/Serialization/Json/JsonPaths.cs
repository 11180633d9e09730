using System.Collections;
using System.Reflection;
using System.Text.Json;
using System.Text.RegularExpressions;

namespace Raft.Actors.Serialization.Json;

/// <summary>Keeps the keys of dictionaries, which are the application's data, out of the JSON paths in errors.</summary>
internal static partial class JsonPaths
{
    private const string Omitted = "[…]";
    private const BindingFlags Members = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>Cuts a path such as <c>$.Lines[2].Tags.red</c> before the first name that may be a key.</summary>
    /// <param name="path">The path, with or without its <c>$</c>.</param>
    /// <param name="type">The type of the value at which it begins.</param>
    public static string WithoutKeys(string path, Type type)
    {
        var current = type;
        var end = path.StartsWith('$') ? 1 : 0;
        for (var step = Step().Match(path, end); step.Success; step = step.NextMatch())
        {
            var name = step.Groups["name"];
            if (current is null || (name.Success && !HasFixedNames(current)))
            {
                break;
            }

            current = name.Success ? FindMemberType(current, name.Value) : FindItemType(current);
            current = current is null ? null : Nullable.GetUnderlyingType(current) ?? current;
            end += step.Length;
        }

        return end == path.Length ? path : path[..end] + Omitted;
    }

    /// <summary>Returns the serializer's exception, or a copy if its path has a key, which its message would repeat.</summary>
    public static JsonException WithoutKeys(JsonException failure, Type type) =>
        failure.Path is { } path && WithoutKeys(path, type) is var cut && cut != path
            ? new JsonException(
                JsonContract.ReasonOf(failure), cut, failure.LineNumber, failure.BytePositionInLine, failure.InnerException)
            : failure;

    private static bool HasFixedNames(Type type) =>
        !type.IsAssignableTo(typeof(IEnumerable)) && (!JsonContract.IsFrameworkType(type) || type.IsGenericType);

    private static Type? FindMemberType(Type type, string name) => ValueModel.LevelsOf(type)
        .SelectMany(level => level.GetMember(name, MemberTypes.Property | MemberTypes.Field, Members))
        .Select(static member => member is PropertyInfo property ? property.PropertyType : ((FieldInfo)member).FieldType)
        .FirstOrDefault();

    private static Type? FindItemType(Type type) => type.GetInterfaces().Prepend(type)
        .FirstOrDefault(static one => one.IsGenericType && one.GetGenericTypeDefinition() == typeof(IEnumerable<>))
        ?.GenericTypeArguments[0];

    [GeneratedRegex(@"\G(?:\[\d+\]|(?:^|\.)(?<name>[^.\[]+))")]
    private static partial Regex Step();
}
