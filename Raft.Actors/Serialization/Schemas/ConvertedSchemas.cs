using System.Reflection;
using Raft.Actors.Serialization.Json;

namespace Raft.Actors.Serialization.Schemas;

/// <summary>
/// Describes the values that an application's converter writes. The converter's output is unknown, so the schema records the
/// converter's name and the fields of the converted type. The fields matter because even an unchanged converter may misread
/// stored values after an enum was renumbered, a field was moved, or a number's type became narrower.
/// </summary>
internal sealed class ConvertedSchemas
{
    private readonly Dictionary<Type, TypeSchema> _described = [];

    public TypeSchema Describe(Type declared, Type converter)
    {
        var type = Nullable.GetUnderlyingType(declared) ?? declared;
        var name = ScalarSchemas.NameOf(type, converter);
        var schema = new TypeSchema(SchemaKind.Converted, type == declared ? name : $"a nullable {name}");
        return schema.AddPart(string.Empty, DescribeData(type));
    }

    private static bool IsExposed(FieldInfo field) =>
        field.IsPublic || ValueModel.PropertyOf(field) is { GetMethod.IsPublic: true };

    /// <summary>Other fields are a library's internals, which may differ between its versions and builds.</summary>
    private static bool IsData(FieldInfo field) => !ValueModel.IsNotStored(field)
        && (IsExposed(field) || HasEnum(field.FieldType) || JsonContract.SimpleTypes.Contains(field.FieldType));

    private static bool HasEnum(Type type) =>
        type.IsEnum || (type.IsArray ? HasEnum(type.GetElementType()!) : type.GenericTypeArguments.Any(HasEnum));

    private static bool IsPositional(FieldInfo field) =>
        field.IsPublic || (ValueModel.PropertyOf(field) is { } property && ValueModel.BackingFieldOf(property) == field);

    private TypeSchema DescribeData(Type type)
    {
        if (_described.TryGetValue(type, out var known))
        {
            return known;
        }

        if (type.IsEnum)
        {
            return _described[type] = ScalarSchemas.Of(type);
        }

        return type.IsArray || JsonContract.IsFrameworkType(type) ? DescribeFrameworkType(type) : DescribeFields(type);
    }

    private TypeSchema DescribeFrameworkType(Type type)
    {
        var name = type.IsArray ? "an array" : ScalarSchemas.BareNameOf(type);
        var schema = _described[type] = new(ScalarSchemas.IsInteger(type) ? SchemaKind.Integer : SchemaKind.Exact, name);
        var arguments = type.IsArray ? [type.GetElementType()!] : type.GenericTypeArguments;
        foreach (var (position, argument) in arguments.Index())
        {
            schema.AddPart($"<{position}>", DescribeData(argument));
        }

        return schema;
    }

    private TypeSchema DescribeFields(Type type)
    {
        var schema = _described[type] = new TypeSchema(SchemaKind.Object, string.Empty);
        var model = ValueModel.Of(type);
        var fields = model.Fields.Select(static field => field.Info).Where(IsData).DistinctBy(ValueModel.StoredNameOf);
        var positions = fields.Where(IsPositional)
            .OrderBy(static field => ValueModel.LevelsOf(field.DeclaringType!).Count())
            .ToList();
        foreach (var field in fields.OrderBy(ValueModel.StoredNameOf, StringComparer.Ordinal))
        {
            // A private field may be renamed freely, so it is compared only while both releases have it.
            var name = ValueModel.StoredNameOf(field);
            var role = IsExposed(field) ? MemberRole.Property : MemberRole.Part;
            schema.Add(new SchemaMember(role, role == MemberRole.Part ? $".{name}" : name, DescribeData(field.FieldType))
            {
                Value = positions.Contains(field) ? $"{positions.IndexOf(field) + 1}" : string.Empty,
                TupleNames = ScalarSchemas.TupleNamesOf(field),
            });
        }

        foreach (var removed in type.GetCustomAttributes<RemovedPropertyAttribute>())
        {
            schema.Add(new SchemaMember(MemberRole.RemovedProperty, removed.Name, TypeSchema.None));
        }

        foreach (var derived in JsonContract.DerivedTypes(type).DistinctBy(ScalarSchemas.NameOf))
        {
            schema.AddPart($"({ScalarSchemas.NameOf(derived)})", DescribeData(derived));
        }

        return model.Collection is { } collection ? schema.AddPart(TypeSchema.Items, DescribeData(collection.ItemType)) : schema;
    }
}
