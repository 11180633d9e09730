using System.Collections.Concurrent;
using System.Reflection;
using System.Text.Json;

namespace Raft.Actors.Api.Json;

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

    /// <summary>Whether <see cref="Resolve"/> may replace a value.</summary>
    public bool CanResolve => Resolvable.Length > 0;

    // A mutable instance is never handed out, because a change to it could not be rolled back.
    private (object Instance, byte[] Json)[] Resolvable => field ??=
        _instances.Length > 0 && _model is { IsImmutable: true, HasTables: false }
            ? [.. _instances.SelectMany(DescribeIfCopyDiffers)]
            : [];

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

    private IEnumerable<(object Instance, byte[] Json)> DescribeIfCopyDiffers(object instance)
    {
        if (instance.GetType() != _model.Type)
        {
            return [];
        }

        try
        {
            var json = JsonContract.States.Write(instance, _model.Type);
            var copy = JsonSerializer.Deserialize(json, JsonContract.States.GetTypeInfo(_model.Type));
            return AreEqual(instance, copy) ? [] : [(instance, json)];
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            // This instance cannot be stored. The verification of a value that holds it reports the cause.
            return [];
        }
    }

    private bool AreEqual(object left, object? right) =>
        ReferenceEquals(left, right) || _equality?.Invoke(null, [left, right]) is true;
}
