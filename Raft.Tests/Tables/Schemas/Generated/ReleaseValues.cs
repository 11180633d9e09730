using System.Collections;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Raft.Tests.Tables.Schemas.Generated;

/// <summary>Creates random values of generated types, and states what they mean, both without the library's help.</summary>
/// <param name="random">The source of the values.</param>
/// <param name="unshared">The names that only one of the two releases has.</param>
/// <param name="mustFitOlder">Whether to avoid the values of a widened type, which rule out a rollback.</param>
internal sealed class ReleaseValues(Random random, HashSet<string> unshared, bool mustFitOlder)
{
    private const int MaxDepth = 6;

    /// <summary>Returns a text that two releases have in common if they see the same value.</summary>
    public static string Render(object? value, HashSet<string> omitted) => value switch
    {
        null => "null",
        string text => $"'{text}'",
        Enum member => IdentityOf($"{member}"),
        DateTime or DateTimeOffset => ((IFormattable)value).ToString("s", CultureInfo.InvariantCulture),
        IFormattable or bool => FormattableString.Invariant($"{value}"),
        ITuple pair => $"({Render(pair[0], omitted)}, {Render(pair[1], omitted)})",
        IDictionary pairs => Render(pairs.Keys.Cast<object>().Select(key => (key, pairs[key])), omitted),
        IEnumerable items => $"[{string.Join(", ", items.Cast<object>().Select(item => Render(item, omitted)))}]",
        _ => RenderObject(value, omitted),
    };

    public object? Create(Type type, int depth = 0)
    {
        if (Nullable.GetUnderlyingType(type) is { } underlying)
        {
            return !mustFitOlder && random.Next(3) == 0 ? null : Create(underlying, depth);
        }

        if (CreateScalar(type) is { } scalar)
        {
            return scalar;
        }

        if (type.IsAssignableTo(typeof(IEnumerable)))
        {
            return CreateCollection(type, depth + 1);
        }

        var types = type.IsAbstract ? type.Assembly.GetTypes().Where(one => one.BaseType == type && IsShared(one.Name)) : [type];
        return CreateObject(Pick([.. types]), depth + 1);
    }

    private static string IdentityOf(string name) => name.Replace("x", string.Empty, StringComparison.Ordinal);

    private static string RenderObject(object value, HashSet<string> omitted)
    {
        var type = value.GetType();
        if (omitted.Contains(IdentityOf(type.Name)))
        {
            return Render(type.GetProperty("Value")!.GetValue(value), omitted);
        }

        var properties = type.GetProperties().Where(property => !omitted.Contains(IdentityOf(property.Name)))
            .Select(property => $"{IdentityOf(property.Name)}: {Render(property.GetValue(value), omitted)}");
        return $"{IdentityOf(type.Name)} {{{string.Join(", ", properties.Order(StringComparer.Ordinal))}}}";
    }

    private bool IsShared(string name) => !unshared.Contains(IdentityOf(name));

    private T Pick<T>(params T[] items) => items[random.Next(items.Length)];

    private object? CreateScalar(Type type) => type.Name switch
    {
        _ when type.IsEnum => Enum.Parse(type, Pick(Array.FindAll(Enum.GetNames(type), IsShared))),
        nameof(Int32) => Pick(0, 7, -3, 16_777_217, random.Next()),
        nameof(Int64) => Pick(0, 9, random.Next(), mustFitOlder ? 1 : long.MaxValue - 1),
        nameof(String) => Pick(string.Empty, "a", "A", "007", $"n{random.Next(99)}"),
        nameof(Decimal) => Pick(0m, 1_234_567.89m, 0.1234567890123456789012m),
        nameof(Double) => random.NextDouble(),
        nameof(Single) => random.NextSingle(),
        nameof(Boolean) => Pick(true, false),
        nameof(Guid) => new Guid(random.Next(), 0, 0, new byte[8]),
        nameof(DateTime) => DateTime.UnixEpoch.AddDays(random.Next(9999)),
        nameof(DateTimeOffset) => DateTimeOffset.UnixEpoch.AddDays(random.Next(9999)).ToOffset(TimeSpan.FromHours(2)),
        _ => null,
    };

    private object CreateCollection(Type type, int depth)
    {
        var count = depth < MaxDepth ? random.Next(4) : 0;
        if (type.GenericTypeArguments is [var key, var value])
        {
            var dictionary = (IDictionary)Activator.CreateInstance(type)!;
            for (var i = 0; i < count; i++)
            {
                dictionary[Create(key, depth)!] = Create(value, depth);
            }

            return dictionary;
        }

        var item = type.GetElementType() ?? type.GenericTypeArguments[0];
        var items = Array.CreateInstance(item, count);
        for (var i = 0; i < count; i++)
        {
            items.SetValue(Create(item, depth), i);
        }

        return type.IsInstanceOfType(items) ? items : Activator.CreateInstance(type, [items])!;
    }

    private object CreateObject(Type type, int depth)
    {
        var constructor = type.GetConstructors().Single();
        var parameters = constructor.GetParameters();
        var created = constructor.Invoke([.. parameters.Select(one => CreateMember(one.ParameterType, one.Name!))]);
        foreach (var property in type.GetProperties().ExceptBy(parameters.Select(static one => one.Name), static one => one.Name))
        {
            property.SetValue(created, CreateMember(property.PropertyType, property.Name));
        }

        return created;

        object? CreateMember(Type member, string name)
        {
            var isNullable = member == typeof(string) && type.GetProperty(name) is { } property
                && new NullabilityInfoContext().Create(property).ReadState == NullabilityState.Nullable;
            return isNullable && !mustFitOlder && random.Next(2) == 0 ? null : Create(member, depth);
        }
    }
}
