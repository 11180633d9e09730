using System.Reflection;
using System.Reflection.Metadata;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Serialization.Json;

/// <summary>
/// Contract modifiers that decide which members of an application's type are stored, and how they are reached. Loading should
/// run no business logic, so they prefer a parameterless constructor and backing fields.
/// </summary>
internal static class StoredMembers
{
    private const BindingFlags Instance = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    /// <summary>Chooses the constructor and each property's accessors.</summary>
    public static void Bind(JsonTypeInfo info)
    {
        if (!IsApplicationObject(info))
        {
            return;
        }

        var isChosen = info.ConstructorAttributeProvider?.IsDefined(typeof(JsonConstructorAttribute), inherit: false) == true;
        if (!isChosen && info is { CreateObject: null, Type.IsAbstract: false }
            && info.Type.GetConstructor(Instance, []) is { } constructor)
        {
            info.CreateObject = () => constructor.Invoke(BindingFlags.DoNotWrapExceptions, binder: null, [], culture: null);
        }

        // Populating would add the stored items to those of the initializer.
        info.PreferredPropertyObjectCreationHandling = null;
        foreach (var property in info.Properties)
        {
            property.ObjectCreationHandling = null;
            if (property.AttributeProvider is MemberInfo member)
            {
                Bind(property, member, info);
            }
        }
    }

    /// <summary>
    /// Adds the private read-only fields of a struct that is read without a constructor, as a union like <c>OneOf</c> is.
    /// Nothing else could set them. Rows do without this, because they would not survive the renaming of a private field.
    /// </summary>
    public static void AddFieldsOfStruct(JsonTypeInfo info)
    {
        if (!IsApplicationObject(info) || info is not { Type.IsValueType: true, ConstructorAttributeProvider: null })
        {
            return;
        }

        var stored = info.Properties.Select(static property => FieldOf(property.AttributeProvider)).ToHashSet();
        foreach (var field in ValueModel.Of(info.Type).Fields)
        {
            if (field is { IsHidden: true, IsMutable: false, IsIgnored: false } && !stored.Contains(field.Info))
            {
                var property = info.CreateJsonPropertyInfo(field.Info.FieldType, field.Info.Name);
                property.Get = field.Info.GetValue;
                property.Set = field.Info.SetValue;
                info.Properties.Add(property);
            }
        }
    }

    private static bool IsApplicationObject(JsonTypeInfo info) =>
        info.Kind == JsonTypeInfoKind.Object && !JsonContract.IsFrameworkType(info.Type);

    private static FieldInfo? FieldOf(ICustomAttributeProvider? member) =>
        member is PropertyInfo property ? ValueModel.BackingFieldOf(property) : member as FieldInfo;

    private static void Bind(JsonPropertyInfo property, MemberInfo member, JsonTypeInfo owner)
    {
        var field = FieldOf(member);
        if (ValueModel.IsNotStored(member) || (field is not null && ValueModel.IsNotStored(field)))
        {
            property.Get = null;
            property.Set = null;
            return;
        }

        var hasOwnField = field is not null
            && !owner.Properties.Any(one => one != property && field.Equals(one.AttributeProvider));
        var condition = member.GetCustomAttribute<JsonIgnoreAttribute>()?.Condition;
        var isHiddenFromHttp = condition is JsonIgnoreCondition.Always or JsonIgnoreCondition.WhenWriting;
        if (hasOwnField && isHiddenFromHttp)
        {
            property.ShouldSerialize = null;
        }

        var hasLogic = HasLogic(member);
        if (hasOwnField && (property.Get is null || (property.Set is null && hasLogic)))
        {
            ReadFromField(property, field!, mayBeLazy: hasLogic && !field!.IsInitOnly);
        }
        else if (hasLogic && property.Get is not null)
        {
            IsolatedGetter.Apply(property, ValueModel.Of(owner.Type), field);
        }

        // A property without a field of its own is computed, unless it has a public setter or JsonInclude.
        property.Set ??= hasOwnField ? SetterOf(field!, property.PropertyType) : null;
    }

    /// <summary>
    /// Returns whether a getter does more than return a field. It may filter that field, fill it on first use, or throw as the
    /// <c>Value</c> of a failed result does.
    /// </summary>
    private static bool HasLogic(MemberInfo member) => member is PropertyInfo { GetMethod: { IsAbstract: false } getter }
        && !getter.IsDefined(typeof(CompilerGeneratedAttribute))
        && getter.GetMethodBody()?.GetILAsByteArray()
            is not [(byte)ILOpCode.Ldarg_0, (byte)ILOpCode.Ldfld, _, _, _, _, (byte)ILOpCode.Ret];

    private static void ReadFromField(JsonPropertyInfo property, FieldInfo field, bool mayBeLazy)
    {
        property.Get = field.GetValue;

        // A null in the field may have a meaning, such as "no errors" or "not computed", although the getter never returns it.
        if (!field.FieldType.IsValueType
            && (mayBeLazy || new NullabilityInfoContext().Create(field).ReadState != NullabilityState.NotNull))
        {
            property.IsGetNullable = true;
            property.IsSetNullable = true;
        }
    }

    private static Action<object, object?> SetterOf(FieldInfo field, Type exposed)
    {
        if (field.FieldType == exposed || CollectionModel.Of(field.FieldType) is not { CanBuild: true } model)
        {
            return field.SetValue;
        }

        // The property exposes the field's collection through an interface, which may be read as another collection.
        return (target, value) =>
        {
            if (value is not null && !field.FieldType.IsInstanceOfType(value))
            {
                var comparer = field.GetValue(target) is { } initial ? model.ComparerOf(initial) : model.ImpliedComparer;
                value = model.Build(CollectionModel.Of(value.GetType())!.ItemsOf(value), comparer);
            }

            field.SetValue(target, value);
        };
    }
}
