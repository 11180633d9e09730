using System.Diagnostics;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using System.Security.Cryptography;
using System.Text.Json.Serialization.Metadata;
using Raft.Actors.Serialization.Json;

namespace Raft.Actors.Serialization.Schemas;

/// <summary>
/// Decides from a constructor's IL whether a field's initial value depends on the clock, on chance or on the process. Running it
/// twice would not show that for <c>DateTime.Today</c>, and the next day's restart would find its own default changed.
/// </summary>
internal sealed class Initializers
{
    private const BindingFlags Instance = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private static readonly HashSet<Type> VaryingTypes =
        [typeof(Random), typeof(RandomNumberGenerator), typeof(Environment), typeof(TimeProvider), typeof(Stopwatch)];

    private static readonly HashSet<string> VaryingMethods = ["get_Now", "get_UtcNow", "get_Today", "NewGuid", "CreateVersion7"];

    private readonly HashSet<MemberInfo> _visited = [];
    private readonly Assembly _application;

    private Initializers(Assembly application) => _application = application;

    public static bool UsesEnvironment(JsonTypeInfo owner, FieldInfo field) => !JsonContract.IsFrameworkType(owner.Type)
        && new Initializers(field.Module.Assembly).AssignsVarying(ConstructorOf(owner), field);

    /// <summary>Returns whether a type's constructor uses a field, also through the type's other methods.</summary>
    public static bool MayAssign(JsonTypeInfo owner, FieldInfo field)
    {
        var visited = new HashSet<MethodBase>();
        return UsesField(ConstructorOf(owner));

        bool UsesField(MethodBase? method) => MembersUsedBy(method).Any(one => one.Member is MethodBase called
            ? owner.Type.IsAssignableTo(called.DeclaringType) && visited.Add(called) && UsesField(called)
            : one.Member.HasSameMetadataDefinitionAs(field));
    }

    private static ConstructorInfo? ConstructorOf(JsonTypeInfo owner) => owner.CreateObject is null
        ? owner.ConstructorAttributeProvider as ConstructorInfo
        : owner.Type.GetConstructor(Instance, []);

    private static IEnumerable<(OpCode Code, MemberInfo Member)> MembersUsedBy(MethodBase? method) => FieldWrites
        .InstructionsOf(method?.GetMethodBody()?.GetILAsByteArray() ?? [])
        .Where(static instruction => instruction.Code.OperandType is OperandType.InlineField or OperandType.InlineMethod)
        .Select(instruction => (instruction.Code, FieldWrites.Resolve(method!, instruction.Token)));

    /// <summary>Judges the instructions between the field's assignment and that of the previous member.</summary>
    private bool AssignsVarying(ConstructorInfo? constructor, FieldInfo field)
    {
        var setter = ValueModel.PropertyOf(field)?.SetMethod;
        var used = new List<MemberInfo>();
        foreach (var (code, member) in MembersUsedBy(constructor))
        {
            var isOwn = constructor!.DeclaringType!.IsAssignableTo(member.DeclaringType);
            var isChained = code == OpCodes.Call && member is ConstructorInfo;
            var isStore = code == OpCodes.Stfld || code == OpCodes.Stsfld
                || member.Name.StartsWith("set_", StringComparison.Ordinal);
            if (!isOwn || !(isChained || isStore))
            {
                used.Add(member);
                continue;
            }

            var isTarget = member.HasSameMetadataDefinitionAs(field) || setter?.HasSameMetadataDefinitionAs(member) == true;
            if (isChained ? AssignsVarying((ConstructorInfo)member, field) : isTarget && used.Exists(IsVarying))
            {
                return true;
            }

            used.Clear();
        }

        return false;
    }

    private bool IsVarying(MemberInfo member)
    {
        if (member.DeclaringType is not { } type || !_visited.Add(member))
        {
            return false;
        }

        // A library's code is not followed, because its caches and its error paths say nothing about its results.
        if (type.Assembly != _application)
        {
            return VaryingTypes.Contains(type) || VaryingMethods.Contains(member.Name);
        }

        return member switch
        {
            // The compiler caches delegates in such classes, and its iterators ask for their thread.
            _ when type.IsDefined(typeof(CompilerGeneratedAttribute)) => false,

            // A guard clause, or the counter that a coverage tool has injected, yields no value.
            MethodInfo { IsStatic: true } method when method.ReturnType == typeof(void) => false,
            FieldInfo { IsStatic: true, IsInitOnly: true } constant => AssignsVarying(type.TypeInitializer, constant),
            FieldInfo variable => variable.IsStatic,
            _ => MembersUsedBy((MethodBase)member).Any(one => IsVarying(one.Member)),
        };
    }
}
