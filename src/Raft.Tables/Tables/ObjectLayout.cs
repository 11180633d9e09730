using System.Collections.Concurrent;
using System.Linq.Expressions;
using System.Reflection;
using System.Runtime.CompilerServices;
using Raft.Actors.Serialization.Json;

namespace Raft.Tables.Tables;

/// <summary>The fields of a type as they are in memory, including the private ones of .NET's collections. Thread-safe.</summary>
internal sealed class ObjectLayout
{
    private const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    // A value that a converter stores may refer to a large graph, such as a database of time zones.
    private const int MaxObjects = 10_000;

    private static readonly ConcurrentDictionary<Type, ObjectLayout> Layouts = [];

    private readonly ConcurrentDictionary<IndexInputs, Probe[]> _probes = [];
    private readonly Type _type;
    private readonly FieldInfo[] _fields;
    private readonly FieldInfo[] _references;
    private readonly FieldInfo[] _mutableFields;
    private readonly bool _hasReferences;

    // Whether the fields do not show all of an instance's data, or a copy would be finalized too.
    private readonly bool _isOpaque;

    private ObjectLayout(Type type)
    {
        _type = type;
        var levels = IsLeaf(type) ? [] : ValueModel.LevelsOf(type).Where(static level => level != typeof(object)).ToList();
        _fields =
            [.. levels.SelectMany(static level => level.GetFields(Declared))
                .Where(static field => !ValueModel.IsNotStored(field))];
        _references = Array.FindAll(_fields, static field => MayHoldObjects(field.FieldType));
        _mutableFields = Array.FindAll(_fields, static field => !field.IsInitOnly);

        Type[] parts = type.IsArray ? [type.GetElementType()!] : [.. _fields.Select(static field => field.FieldType)];
        _hasReferences = Array.Exists(parts, MayHoldObjects);
        _isOpaque = type.IsVariableBoundArray
            || type.IsDefined(typeof(InlineArrayAttribute)) || type.IsDefined(typeof(UnsafeValueTypeAttribute))
            || levels.Exists(static level => level.GetMember("Finalize", Declared) is not [])
            || Array.Exists(parts, static part => part.IsPointer || part.IsFunctionPointer)
            || Array.Exists(parts, static part => part.IsValueType && Of(part)._isOpaque);
    }

    /// <summary>Returns the position of the first object whose value differs from the remembered one, or else the end.</summary>
    public delegate int Search(Array owners, Array values, int start, int end);

    public static ObjectLayout Of(Type type) => Layouts.GetOrAdd(type, static type => new ObjectLayout(type));

    /// <summary>Returns the objects in a value in which an input can change; null if they cannot all be compared.</summary>
    public static List<object>? FindMutableObjects(object root, IndexInputs inputs)
    {
        var found = new List<object>();
        var visited = new HashSet<object>(ReferenceEqualityComparer.Instance);
        var pending = new Stack<(object? Value, Type Declared)>([(root, typeof(object))]);
        while (pending.TryPop(out var next))
        {
            // A struct is compared as a part of the object that holds it.
            var isObject = !next.Declared.IsValueType;
            if (next.Value is null or Array { Length: 0 } || (isObject && !visited.Add(next.Value)))
            {
                continue;
            }

            var layout = Of(next.Value.GetType());
            if (layout._isOpaque || visited.Count > MaxObjects)
            {
                return null;
            }

            if (isObject && layout.GetProbes(inputs) is not [])
            {
                found.Add(next.Value);
            }

            layout.PushParts(next.Value, inputs, pending);
        }

        return found;
    }

    /// <summary>Returns a probe for each input that can change in an instance; for an array, one for all items.</summary>
    public Probe[] GetProbes(IndexInputs inputs) =>
        _probes.GetOrAdd(inputs, static (inputs, layout) => layout.CreateProbes(inputs), this);

    private static bool IsLeaf(Type type) => type.IsPrimitive || type.IsEnum || type == typeof(string)
        || type.IsAssignableTo(typeof(MemberInfo)) || type.IsAssignableTo(typeof(Delegate));

    private static bool MayHoldObjects(Type type) => !IsLeaf(type) && (!type.IsValueType || Of(type)._hasReferences);

    private static Expression AreIdentical(Expression left, Expression right) => left.Type switch
    {
        { IsValueType: false } => Expression.ReferenceEqual(left, right),
        var type when type == typeof(double) || type == typeof(float) => Expression.Equal(BitsOf(left), BitsOf(right)),
        var type when IsLeaf(type) => Expression.Equal(left, right),
        var type => AreIdentical(left, right, Of(type)._fields),
    };

    private static Expression AreIdentical(Expression left, Expression right, IEnumerable<FieldInfo> fields) => fields
        .Select(field => AreIdentical(Expression.Field(left, field), Expression.Field(right, field)))
        .Aggregate<Expression, Expression>(Expression.Constant(true), Expression.AndAlso);

    private static MethodCallExpression BitsOf(Expression number) => Expression.Call(
        typeof(BitConverter), nameof(BitConverter.DoubleToInt64Bits), null, Expression.Convert(number, typeof(double)));

    /// <summary>Builds <c>while (position &lt; end &amp;&amp; condition) position++</c>, which yields the position.</summary>
    private static LoopExpression AdvanceWhile(ParameterExpression position, Expression end, Expression condition)
    {
        var exit = Expression.Label(typeof(int));
        var continues = Expression.AndAlso(Expression.LessThan(position, end), condition);
        var step = Expression.IfThenElse(continues, Expression.PreIncrementAssign(position), Expression.Break(exit, position));
        return Expression.Loop(step, exit);
    }

    private static BlockExpression HaveIdenticalItems(Expression left, Expression right)
    {
        var position = Expression.Variable(typeof(int));
        var length = Expression.ArrayLength(left);
        var isIdentical = AreIdentical(Expression.ArrayIndex(left, position), Expression.ArrayIndex(right, position));
        return Expression.Block(
            [position],
            Expression.Assign(position, Expression.Constant(0)),
            AdvanceWhile(position, length, isIdentical),
            Expression.Equal(position, length));
    }

    private void PushParts(object value, IndexInputs inputs, Stack<(object? Value, Type Declared)> pending)
    {
        foreach (var reference in _references.Where(inputs.Contains))
        {
            pending.Push((reference.GetValue(value), reference.FieldType));
        }

        if (_hasReferences && value is Array items)
        {
            foreach (var item in items)
            {
                pending.Push((item, _type.GetElementType()!));
            }
        }
    }

    private Probe[] CreateProbes(IndexInputs inputs) =>
        _type.IsArray ? [CreateProbe(field: null)] : [.. _mutableFields.Where(inputs.Contains).Select(CreateProbe)];

    private Probe CreateProbe(FieldInfo? field)
    {
        var ownerType = _type.IsValueType ? typeof(object) : _type;
        var valueType = field?.FieldType ?? _type;
        Func<object, object?> read = field is null ? static array => ((Array)array).Clone() : field.GetValue;
        return new Probe(ownerType, valueType, read, new(() => CompileSearch(ownerType, valueType, field)));
    }

    private Search CompileSearch(Type ownerType, Type valueType, FieldInfo? field)
    {
        var untypedOwners = Expression.Parameter(typeof(Array));
        var untypedValues = Expression.Parameter(typeof(Array));
        var position = Expression.Parameter(typeof(int));
        var end = Expression.Parameter(typeof(int));
        var owners = Expression.Variable(ownerType.MakeArrayType());
        var values = Expression.Variable(valueType.MakeArrayType());
        var owner = Expression.Convert(Expression.ArrayIndex(owners, position), _type);
        var value = Expression.ArrayIndex(values, position);
        var isUnchanged = field is null ? HaveIdenticalItems(owner, value) : AreIdentical(Expression.Field(owner, field), value);
        var body = Expression.Block(
            [owners, values],
            Expression.Assign(owners, Expression.Convert(untypedOwners, owners.Type)),
            Expression.Assign(values, Expression.Convert(untypedValues, values.Type)),
            AdvanceWhile(position, end, isUnchanged));
        return Expression.Lambda<Search>(body, untypedOwners, untypedValues, position, end).Compile();
    }

    /// <summary>Watches one field in many objects. Their earlier values are adjacent, so a search is fast.</summary>
    /// <param name="OwnerType">The type of the items in the array of the objects.</param>
    /// <param name="ValueType">The type of the items in the array of their earlier values.</param>
    /// <param name="Read">Returns the value to remember.</param>
    /// <param name="FindChanged">Compares the two arrays.</param>
    public sealed record Probe(Type OwnerType, Type ValueType, Func<object, object?> Read, Lazy<Search> FindChanged);
}
