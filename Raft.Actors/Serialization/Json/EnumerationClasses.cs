using System.Collections.Concurrent;
using System.Reflection;

namespace Raft.Actors.Serialization.Json;

/// <summary>
/// Recognizes types whose values are constants in static members, such as <c>Status.Open</c>. A copy would not be <c>==</c> to
/// its constant: at once if the type is compared by reference, and otherwise after a release has corrected a label. Thread-safe.
/// </summary>
internal static class EnumerationClasses
{
    private const BindingFlags Static =
        BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, FieldInfo[]> OwnConstants = [];
    private static readonly ConcurrentDictionary<Assembly, ILookup<Type, MemberInfo>> ConstantsByType = [];

    /// <summary>Returns why a copy of a type's static instances would mislead, with the remedies; null if it would not.</summary>
    /// <param name="type">The type.</param>
    /// <param name="isStored">Whether its values are rows, which outlive a release, rather than messages.</param>
    public static string? FindProblem(Type type, bool isStored)
    {
        if (type.IsValueType || ValueModel.Of(type) is { IsFramework: true } or { HasTables: true } || AreCopiesMeant(type))
        {
            return null;
        }

        // F# compares its records by value, although they have no operator.
        var hasEquality = FindEquality(type) is not null || type.GetInterface("IStructuralEquatable") is not null;
        var dataCount = JsonContract.DerivedTypes(type).Append(type).Max(CountData);
        var mayMislead = isStored ? !hasEquality || dataCount > 1 : !hasEquality && dataCount > 0;
        if (!mayMislead || FindNames(type) is not [var first, var second, ..])
        {
            return null;
        }

        var when = hasEquality ? "once a release changes that" : "because the type is compared by reference";
        return $"it has static instances, such as '{first}' and '{second}', and a copy differs from its instance {when}; use an "
            + "enum and look the details up, or supply a converter that writes a code and returns the instance. If copies are "
            + "meant, add [StoredAsCopy] to the type";
    }

    /// <summary>Returns whether one of several constants was read as an object for which <c>==</c> is false.</summary>
    public static bool IsLost(object written, object read)
    {
        var type = written.GetType();
        var fields = OwnConstants.GetOrAdd(
            type, static type => AreCopiesMeant(type) ? [] : [.. FindOwn(type).OfType<FieldInfo>()]);
        if (fields.Length < 2)
        {
            return false;
        }

        var instances = Array.ConvertAll(fields, static field => field.GetValue(null));
        return Array.Exists(instances, instance => instance == written)
            && Array.Exists(instances, other => other != written && other?.GetType() == type)
            && FindEquality(type)?.Invoke(null, [written, read]) is not true;
    }

    private static bool AreCopiesMeant(Type type) => type.IsDefined(typeof(StoredAsCopyAttribute));

    private static int CountData(Type type) => ValueModel.Of(type).Fields.Count(static field => !field.IsIgnored);

    private static MethodInfo? FindEquality(Type type) => ValueModel.LevelsOf(type)
        .Select(static level => level.GetMethod("op_Equality", Static, [level, level]))
        .FirstOrDefault(static method => method is not null);

    /// <summary>Names the constants without reading them, which would run the static constructors of unrelated classes.</summary>
    private static List<string> FindNames(Type type) =>
    [
        .. ValueModel.AssembliesUsing(type.Assembly)
            .SelectMany(assembly => ConstantsByType.GetOrAdd(assembly, IndexConstants)[type])
            .Concat(FindOwn(type))
            .Select(static member => (member.DeclaringType!.Name, Member: ValueModel.NameOf(member)))

            // A property and its field are one constant.
            .DistinctBy(static constant => (constant.Name, constant.Member.Replace("s_", null).Trim('_').ToUpperInvariant()))
            .Select(static constant => $"{constant.Name}.{constant.Member}"),
    ];

    private static IEnumerable<MemberInfo> FindOwn(Type type) => ValueModel.LevelsOf(type).SelectMany(ConstantsIn)
        .Where(constant => constant.Type.IsAssignableTo(type)
            || (constant.Type.IsAssignableFrom(type) && constant.Member.DeclaringType == type))
        .Select(static constant => constant.Member);

    private static ILookup<Type, MemberInfo> IndexConstants(Assembly assembly) => ValueModel.LoadableTypesOf(assembly)
        .Where(static owner => !owner.FullName!.Contains('<') && !IsFSharpModule(owner))
        .SelectMany(ConstantsIn)

        // No other class can compare with a private member, such as a test's fixture.
        .Where(static constant =>
            constant.Member is not (FieldInfo { IsPrivate: true } or PropertyInfo { GetMethod.IsPrivate: true }))
        .ToLookup(static constant => constant.Type, static constant => constant.Member);

    /// <summary>Every <c>let</c> in a module is a static member, so they show no intent.</summary>
    private static bool IsFSharpModule(Type owner) => owner is { IsAbstract: true, IsSealed: true }
        && owner.CustomAttributes.Any(static attribute => attribute.AttributeType.Name == "CompilationMappingAttribute");

    private static List<(MemberInfo Member, Type Type)> ConstantsIn(Type owner)
    {
        try
        {
            // A private variable holds a changing value, such as the current settings.
            var fields = owner.GetFields(Static).Where(static field => field.IsInitOnly || !field.IsPrivate);
            var constants = fields.Select(static field => ((MemberInfo)field, Type: field.FieldType))
                .Concat(owner.GetProperties(Static).Select(static property => ((MemberInfo)property, property.PropertyType)));
            return [.. constants.Where(static constant => !JsonContract.IsFrameworkType(constant.Item2))];
        }
        catch (Exception cause) when (cause is IOException or TypeLoadException)
        {
            // The class needs an optional assembly that is not deployed, so the application does not use it.
            return [];
        }
    }
}
