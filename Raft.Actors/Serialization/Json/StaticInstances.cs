using System.Collections.Concurrent;
using System.Reflection;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Serialization.Json;

/// <summary>
/// The instances of a class that are held in static read-only members, such as <c>Status.Open</c>. Programs compare them with
/// <c>==</c>, which is usually false for a copy. They are sought in the class, its base classes and the static classes of its
/// assembly. Thread-safe.
/// </summary>
internal sealed class StaticInstances
{
    private const BindingFlags Static = BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;

    private static readonly ConcurrentDictionary<Assembly, FieldInfo[]> FieldsOfStaticClasses = [];

    private readonly ValueModel _model;
    private readonly object[] _instances;
    private readonly MethodInfo? _equality;

    public StaticInstances(ValueModel model)
    {
        _model = model;
        _instances = model is { IsFramework: false, Type.IsValueType: false } ? Find(model.Type) : [];
        _equality = ValueModel.LevelsOf(model.Type)
            .Select(static level => level.GetMethod("op_Equality", Static | BindingFlags.DeclaredOnly, [level, level]))
            .FirstOrDefault(static method => method?.ReturnType == typeof(bool));
    }

    /// <summary>Whether <see cref="Resolve"/> or <see cref="IsLost"/> may apply to a value of the class.</summary>
    public bool AffectCopies => _instances.Length > 1 || CanResolve;

    // A mutable instance is never handed out, because a change to it could not be rolled back.
    private bool CanResolve => _instances.Length > 0 && _model is { IsImmutable: true, HasTables: false }
        && (_equality is null || !HasValueEquality(_model.Type, []));

    private (object Instance, byte[] Json)[] Resolvable => field ??= CanResolve ? [.. _instances.SelectMany(Describe)] : [];

    /// <summary>Returns whether <see cref="Resolve"/> may replace a value of a declared type.</summary>
    public static bool MayResolve(Type type) => !type.IsValueType && !JsonContract.IsFrameworkType(type)
        && JsonContract.DerivedTypes(type).Prepend(type).Any(static one => ValueModel.Of(one).StaticInstances.CanResolve);

    /// <summary>A contract modifier that resolves the values of properties.</summary>
    public static void ResolveInProperties(JsonTypeInfo info)
    {
        foreach (var property in info.Properties.Where(static one => one.CustomConverter is null && MayResolve(one.PropertyType)))
        {
            var converter = typeof(NestedConverter<>).MakeGenericType(property.PropertyType);
            property.CustomConverter = (JsonConverter)Activator.CreateInstance(converter, info.Options)!;
        }
    }

    /// <summary>Returns the static instance that has the same data as a value that was read, or else that value.</summary>
    public static object Resolve(object read)
    {
        var candidates = ValueModel.Of(read.GetType()).StaticInstances.Resolvable;
        if (candidates.Length == 0)
        {
            return read;
        }

        var json = JsonContract.States.Write(read, read.GetType());
        return Array.Find(candidates, one => one.Json.AsSpan().SequenceEqual(json)).Instance ?? read;
    }

    /// <summary>Returns whether one of several instances was stored, but has since gained data that its row lacks.</summary>
    public static bool BecomesCopy(RowNode stored, RowNode read) => stored.Shape.Kind == JsonShapeKind.Record
        && ValueModel.Of(stored.Shape.Type).StaticInstances is { _instances.Length: > 1 } known
        && known.HasInstanceLike(stored) && !known.HasInstanceLike(read);

    /// <summary>
    /// Returns whether a value is one of several static instances, and <c>==</c> is false for its copy. A single instance is
    /// usually just an initial value.
    /// </summary>
    public bool IsLost(object written, object read) =>
        _instances.Length > 1 && _instances.Contains(written, ReferenceEqualityComparer.Instance) && !AreEqual(written, read);

    private static object[] Find(Type type) =>
    [
        .. ValueModel.LevelsOf(type).SelectMany(FieldsOf)
            .Concat(FieldsOfStaticClasses.GetOrAdd(type.Assembly, FindFieldsOfStaticClasses))
            .Where(field => field.FieldType.IsAssignableFrom(type) || field.FieldType.IsAssignableTo(field.DeclaringType))
            .Select(static field => field.GetValue(null))
            .OfType<object>()
            .Distinct<object>(ReferenceEqualityComparer.Instance),
    ];

    private static IEnumerable<FieldInfo> FieldsOf(Type owner) => owner.GetFields(Static | BindingFlags.DeclaredOnly)
        .Where(static field => field.IsInitOnly && IsOfApplicationType(field));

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

    private static FieldInfo[] FindFieldsOfStaticClasses(Assembly assembly) =>
    [
        .. ValueModel.LoadableTypesOf(assembly)
            .Where(static type => type is { IsAbstract: true, IsSealed: true, ContainsGenericParameters: false })
            .SelectMany(FieldsOf),
    ];

    /// <summary>Returns whether a copy equals its original. A record compares its collections by reference.</summary>
    private static bool HasValueEquality(Type type, HashSet<Type> visited) => !visited.Add(type) || ValueModel.Of(type) switch
    {
        { IsScalar: true } or { HasOwnEquals: true, IsFramework: false } => true,
        { HasIdentity: true } or { Collection: not null } or { Type.IsAbstract: true } => false,
        var model => model.Fields.All(one => HasValueEquality(one.Info.FieldType, visited)),
    };

    private IEnumerable<(object Instance, byte[] Json)> Describe(object instance)
    {
        if (instance.GetType() != _model.Type)
        {
            return [];
        }

        try
        {
            return [(instance, JsonContract.States.Write(instance, _model.Type))];
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            // This instance cannot be stored. The verification of a value that holds it reports the cause.
            return [];
        }
    }

    private bool HasInstanceLike(RowNode value) => Resolvable.Select(static one => JsonNode.Parse(one.Json)!)
        .Any(instance => Array.TrueForAll(value.Children, child => JsonNode.DeepEquals(child.Json, instance[child.Name!])));

    private bool AreEqual(object left, object? right) =>
        ReferenceEquals(left, right) || _equality?.Invoke(null, [left, right]) is true;
}
