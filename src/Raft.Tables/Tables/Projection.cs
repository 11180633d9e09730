using System.Linq.Expressions;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization.Metadata;
using Raft.Actors.Serialization.Json;
using Raft.Tables.Rows;

namespace Raft.Tables.Tables;

/// <summary>Reads a table's rows as a smaller record, whose constructor names some of their properties. Thread-safe.</summary>
/// <remarks>
/// Reading only those properties from a row's JSON is right only if the row's object would have the stored values, which the
/// write or the data check has verified. Any other row is decoded whole, and the record is created from its object.
/// </remarks>
internal sealed class Projection<TPart>
{
    private const BindingFlags Public = BindingFlags.Instance | BindingFlags.Public;

    // Hot reload replaces a type's contract.
    private static readonly ConditionalWeakTable<JsonTypeInfo, Projection<TPart>> Known = [];

    private readonly Func<object, TPart> _fromObject;
    private readonly DirectProjection<TPart>? _fromJson;

    private Projection(JsonTypeInfo row)
    {
        var constructor = FindConstructor(row.Type);
        var sources = Array.ConvertAll(constructor.GetParameters(), parameter => FindSource(row.Type, parameter));
        var value = Expression.Parameter(typeof(object));
        var arguments = sources.Select(source => Expression.MakeMemberAccess(Expression.Convert(value, row.Type), source));
        _fromObject = Expression.Lambda<Func<object, TPart>>(Expression.New(constructor, arguments), value).Compile();
        _fromJson = DirectProjection.Compile<TPart>(row, constructor, sources);
    }

    /// <exception cref="ArgumentException">The record does not fit the rows.</exception>
    public static Projection<TPart> Of(RowType rows) =>
        Known.GetValue(rows.Codec.Contract.GetTypeInfo(rows.Type), static row => new Projection<TPart>(row));

    public TPart Read(OpenTable table, StoredRow row)
    {
        if (_fromJson is not null && table.TryGetFaithfulJson(row, out var json))
        {
            var reader = new DirectReader(json);
            var part = _fromJson(ref reader);
            if (!reader.IsDeclined)
            {
                return part;
            }
        }

        return _fromObject(table.Load(row));
    }

    private static ConstructorInfo FindConstructor(Type row)
    {
        var type = typeof(TPart);
        if (type.IsAbstract || type.GetConstructors() is not [var constructor] || constructor.GetParameters() is [])
        {
            throw Misfit(row, "it does not have exactly one public constructor with parameters; declare a positional record");
        }

        // Such a member would keep its default, and look like a stored value.
        var passed = constructor.GetParameters().Select(static parameter => parameter.Name);
        var unset = MembersOf(type).FirstOrDefault(member =>
            HoldsValue(member) && !passed.Contains(member.Name, StringComparer.OrdinalIgnoreCase));
        return unset is null
            ? constructor
            : throw Misfit(row, $"its constructor does not take '{unset.Name}'; add that parameter, or compute it with =>");
    }

    private static bool HoldsValue(MemberInfo member) => member is not PropertyInfo { SetMethod: null } property
        || property.GetMethod!.IsDefined(typeof(CompilerGeneratedAttribute));

    private static MemberInfo FindSource(Type row, ParameterInfo parameter)
    {
        // The parameters of a class are spelled in camel case.
        var named = MembersOf(row).Where(member => member.Name.Equals(parameter.Name, StringComparison.OrdinalIgnoreCase));
        if ((named.Count() > 1 ? named.Where(member => member.Name == parameter.Name) : named).ToList() is not [var source])
        {
            var names = string.Join(", ", MembersOf(row).Select(static member => member.Name));
            throw Misfit(row, $"'{parameter.Name}' is no public property of those rows; use some of these: {names}");
        }

        var context = new NullabilityInfoContext();
        var stored = source is PropertyInfo property ? context.Create(property) : context.Create((FieldInfo)source);
        if (stored.Type != parameter.ParameterType)
        {
            throw Misfit(row, $"'{source.Name}' is a {stored.Type}, not a {parameter.ParameterType}; give it the row's type");
        }

        // The annotations of a type argument are unknown at run time.
        return !row.IsGenericType && HidesNull(stored, context.Create(parameter))
            ? throw Misfit(row, $"'{source.Name}' may be null, or hold a null; declare it as the row does")
            : source;
    }

    private static bool HidesNull(NullabilityInfo stored, NullabilityInfo read) =>
        (stored.ReadState == NullabilityState.Nullable && read.WriteState == NullabilityState.NotNull)
        || (stored.ElementType is { } element && HidesNull(element, read.ElementType!))
        || stored.GenericTypeArguments.Zip(read.GenericTypeArguments, HidesNull).Contains(true);

    private static IEnumerable<MemberInfo> MembersOf(Type type) => (type.IsInterface ? type.GetInterfaces() : [])
        .Prepend(type)
        .SelectMany(static declaring => declaring.GetProperties(Public))
        .Where(static property => property.GetMethod is { IsPublic: true } && property.GetIndexParameters() is [])
        .Concat<MemberInfo>(type.GetFields(Public));

    private static ArgumentException Misfit(Type row, string reason) =>
        new($"rows of {row.Name} cannot be read as {typeof(TPart).Name}, because {reason}");
}
