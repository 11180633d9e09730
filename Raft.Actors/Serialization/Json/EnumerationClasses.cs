using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;

namespace Raft.Actors.Serialization.Json;

/// <summary>
/// Recognizes types whose values are constants in static members, such as <c>Status.Open</c>. A stored copy would not be
/// <c>==</c> to its constant, either at once or after a release has corrected a label. Thread-safe.
/// </summary>
internal static class EnumerationClasses
{
    private const BindingFlags Static =
        BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, FieldInfo[]> Constants = [];
    private static readonly ConcurrentDictionary<Assembly, FieldInfo[]> FieldsOfStaticClasses = [];

    /// <summary>Returns the name of a constant that makes a type an enumeration; null if it is none.</summary>
    public static string? FindConstant(Type type)
    {
        var model = ValueModel.Of(type);
        var isComparedByValue = type.IsValueType || FindEquality(type) is not null;
        var constants = ConstantsOf(type).AsEnumerable();
        if (!isComparedByValue && model is { IsImmutable: true, HasTables: false })
        {
            constants = constants.Concat(FieldsOfStaticClasses.GetOrAdd(type.Assembly, FindInStaticClasses)
                .Where(field => field.FieldType == type));
        }
        else if (ConstantsOf(type).Length < 2 || (isComparedByValue && model.Fields.Length < 2))
        {
            // One instance is an initial value, such as Money.Zero. A constant with one field merely names that value.
            return null;
        }

        return constants.Select(static field => $"{field.DeclaringType!.Name}.{ValueModel.NameOf(field)}").FirstOrDefault();
    }

    /// <summary>Returns whether one of several constants was read as an object for which <c>==</c> is false.</summary>
    public static bool IsLost(object written, object read)
    {
        var constants = ConstantsOf(written.GetType());
        return constants.Length > 1 && Array.Exists(constants, field => field.GetValue(null) == written)
            && FindEquality(written.GetType())?.Invoke(null, [written, read]) is not true;
    }

    private static FieldInfo[] ConstantsOf(Type type) => Constants.GetOrAdd(type, static type =>
    [
        .. ValueModel.LevelsOf(type).SelectMany(FieldsOf)
            .Where(field => field.FieldType.IsAssignableFrom(type) || field.FieldType.IsAssignableTo(type)),
    ]);

    private static MethodInfo? FindEquality(Type type) => ValueModel.LevelsOf(type)
        .Select(static level => level.GetMethod("op_Equality", Static, [level, level]))
        .FirstOrDefault(static method => method is not null);

    private static FieldInfo[] FindInStaticClasses(Assembly assembly) =>
    [
        .. ValueModel.LoadableTypesOf(assembly)
            .Where(static type => type is { IsAbstract: true, IsSealed: true })
            .Where(static type => !type.IsDefined(typeof(CompilerGeneratedAttribute)))
            .SelectMany(FieldsOf),
    ];

    private static IEnumerable<FieldInfo> FieldsOf(Type owner) =>
        owner.GetFields(Static).Where(static field => field.IsInitOnly && IsOfApplicationType(field));

    private static bool IsOfApplicationType(FieldInfo field)
    {
        try
        {
            return !JsonContract.IsFrameworkType(field.FieldType);
        }
        catch (Exception cause) when (cause is IOException or TypeLoadException)
        {
            // The field's type is in an optional assembly that is not deployed, so it has no instances.
            return false;
        }
    }
}
