using System.Reflection;
using System.Reflection.Emit;
using System.Reflection.Metadata;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Serialization.Json;

/// <summary>
/// Decides once per type what reading back would show for each value. A type is plain if it is a scalar, an array or a list of a
/// plain type, or an object whose fields all belong to stored auto-properties of plain types, and whose constructor cannot alter
/// them. Anything else, or any doubt, leaves the type to System.Text.Json and <see cref="ValueComparer"/>.
/// </summary>
internal static class PlainTypes
{
    private const BindingFlags Instance = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    // This also excludes recursive types, and with them cycles.
    private const int MaxDepth = 8;

    /// <summary>Returns the codec of a type; null if it is not plain.</summary>
    public static PlainCodec? CreateCodec(JsonTypeInfo info, int depth = 0)
    {
        var type = info.Type;
        if (depth > MaxDepth || ValueModel.Of(type).HasConverter || info.PolymorphismOptions is not null)
        {
            return null;
        }

        if (Nullable.GetUnderlyingType(type) is { } underlying)
        {
            var inner = CreateCodec(info.Options.GetTypeInfo(underlying), depth);
            return inner is null ? null : Create(typeof(PlainNullable<>), [underlying], inner);
        }

        return info.Kind switch
        {
            JsonTypeInfoKind.None => CreateScalar(info),
            JsonTypeInfoKind.Enumerable => CreateSequence(info, depth),

            // Hot reload may replace the code that is judged here.
            JsonTypeInfoKind.Object when IsPlainObject(type) && !MetadataUpdater.IsSupported => CreateObject(info, depth),
            _ => null,
        };
    }

    private static PlainCodec Create(Type definition, Type[] types, params object?[] arguments) =>
        (PlainCodec)Activator.CreateInstance(definition.MakeGenericType(types), arguments)!;

    private static PlainCodec? CreatePart(JsonTypeInfo owner, Type type, bool mayBeNull, int depth)
    {
        var codec = CreateCodec(owner.Options.GetTypeInfo(type), depth + 1);
        return codec is not null && mayBeNull && !type.IsValueType ? Create(typeof(PlainOptional<>), [type], codec) : codec;
    }

    private static PlainCodec? CreateScalar(JsonTypeInfo info) => Type.GetTypeCode(info.Type) switch
    {
        // A single character may be half of a surrogate pair.
        TypeCode.Char => null,
        _ when info.Type.IsEnum => Create(typeof(PlainEnum<>), [info.Type], info),
        TypeCode.Boolean => new PlainBoolean(),
        TypeCode.String => new PlainString((JsonTypeInfo<string>)info),
        TypeCode.Decimal => new PlainDecimal((JsonTypeInfo<decimal>)info),
        >= TypeCode.SByte and <= TypeCode.UInt64 => Create(typeof(PlainInteger<>), [info.Type], info),
        _ => JsonContract.SimpleTypes.Contains(info.Type) ? Create(typeof(PlainScalar<>), [info.Type], info) : null,
    };

    private static PlainCodec? CreateSequence(JsonTypeInfo info, int depth)
    {
        var isList = info.Type.IsGenericType && info.Type.GetGenericTypeDefinition() == typeof(List<>);
        return (isList || info.Type.IsSZArray) && CreatePart(info, info.ElementType!, mayBeNull: true, depth) is { } item
            ? Create(typeof(PlainSequence<,>), [info.Type, info.ElementType!], item)
            : null;
    }

    private static PlainCodec? CreateObject(JsonTypeInfo info, int depth)
    {
        var properties = new List<PlainProperty>();
        foreach (var declared in JsonDefaults.DeclaredProperties(info))
        {
            if (CreateProperty(info, declared, isFirst: properties.Count == 0, depth) is not { } property)
            {
                return null;
            }

            properties.Add(property);
        }

        var constructor = info.CreateObject is null
            ? info.ConstructorAttributeProvider as ConstructorInfo
            : info.Type.GetConstructor(Instance, []);
        var storesAllFields = properties.Count > 0 && properties.Count == info.Type.GetFields(Instance).Length;
        return storesAllFields && (constructor is null ? info.Type.IsValueType : KeepsValues(constructor, properties))
            ? Create(typeof(PlainObject<>), [info.Type], info, constructor, properties.ToArray())
            : null;
    }

    private static PlainProperty? CreateProperty(JsonTypeInfo owner, JsonPropertyInfo property, bool isFirst, int depth)
    {
        var parameter = owner.CreateObject is null ? property.AssociatedParameter?.Position : null;
        if (property is not { Get: not null, CustomConverter: null, AttributeProvider: PropertyInfo member }
            || !IsAutoProperty(member) || HasJsonOptions(member) || (parameter is null && !member.CanWrite)
            || property.Name.StartsWith('$')
            || CreatePart(owner, member.PropertyType, MissingProperties.MayBeNull(property), depth) is not { } codec)
        {
            return null;
        }

        var name = JsonEncodedText.Encode(property.Name, owner.Options.Encoder).EncodedUtf8Bytes;
        return new PlainProperty(member, [.. isFirst ? "{\""u8 : ",\""u8, .. name, .. "\":"u8], codec, parameter);
    }

    private static bool IsPlainObject(Type type) =>
        type is { IsAbstract: false, IsExplicitLayout: false } && (type.IsValueType || type.BaseType == typeof(object))
        && ValueModel.Of(type) is { IsFramework: false, IsScalar: false, StaticInstances.AffectCopies: false }
        && !HasJsonOptions(type) && !type.IsDefined(typeof(InlineArrayAttribute))
        && !Array.Exists(type.GetInterfaces(), static one => one.Assembly == typeof(IJsonOnDeserialized).Assembly);

    private static bool HasJsonOptions(MemberInfo member) =>
        member.GetCustomAttributes<JsonAttribute>().Any(static attribute => attribute is not JsonPropertyNameAttribute);

    /// <summary>Judges by the IL, because a weaver may add logic to an accessor that the compiler has generated.</summary>
    private static bool IsAutoProperty(PropertyInfo property) =>
        ValueModel.BackingFieldOf(property) is { } field && field.FieldType == property.PropertyType
        && Disassemble(property.GetMethod).SequenceEqual(["ldarg.0", $"ldfld {NameOf(field)}", "ret"])
        && (!property.CanWrite || Disassemble(property.SetMethod).SequenceEqual([.. Store(parameter: 0, field), "ret"]));

    private static bool KeepsValues(ConstructorInfo constructor, List<PlainProperty> properties)
    {
        // The setters overwrite whatever this one assigns. Each write checks that it does not throw.
        var type = constructor.DeclaringType!;
        var declared = type.GetConstructors(Instance).Count(static one => !one.IsDefined(typeof(CompilerGeneratedAttribute)));
        if (constructor.GetParameters() is [] && declared == 1 && !type.IsValueType)
        {
            return true;
        }

        var passed = properties.Where(static one => one.Parameter is not null).OrderBy(static one => one.Parameter).ToList();
        var stores = passed.SelectMany(static one => Store(one.Parameter!.Value, ValueModel.BackingFieldOf(one.Info)!));
        string[] baseCall = type.IsValueType ? [] : ["ldarg.0", $"call {NameOf(typeof(object).GetConstructor([])!)}"];
        return passed.Count == constructor.GetParameters().Length
            && Disassemble(constructor).SequenceEqual([.. stores, .. baseCall, "ret"]);
    }

    private static string[] Store(int parameter, FieldInfo field) =>
        ["ldarg.0", $"ldarg.{parameter + 1}", $"stfld {NameOf(field)}"];

    private static string NameOf(MemberInfo member) => $"{member.DeclaringType}::{member.Name}";

    private static IEnumerable<string> Disassemble(MethodBase? method) => FieldWrites
        .InstructionsOf(method?.GetMethodBody()?.GetILAsByteArray() ?? [])
        .Where(static one => one.Code != OpCodes.Nop)
        .Select(one => one.Code.OperandType switch
        {
            OperandType.InlineField or OperandType.InlineMethod =>
                $"{one.Code.Name} {NameOf(FieldWrites.Resolve(method!, one.Token))}",
            _ => one.Code == OpCodes.Ldarg_S ? $"ldarg.{one.Token}" : one.Code.Name!,
        });
}
