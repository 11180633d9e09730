using System.Reflection;
using System.Reflection.Emit;
using System.Reflection.Metadata;
using System.Runtime.CompilerServices;
using Raft.Actors.Serialization.Json;
using Raft.Tables.Reflection;

namespace Raft.Tables.Tables;

/// <summary>
/// The fields that an index's function reads, from its IL. A change of any other field cannot move a row, so a lookup need not
/// look for it. A function that does more than read fields and compute with immutable values counts as reading all.
/// </summary>
internal sealed class IndexInputs
{
    private static readonly string[] OpaqueInstructions =
        ["ldelem", "ldind", "ldobj", "unbox", "ldftn", "ldvirtftn", "calli", "stfld", "stsfld", "stind", "stobj"];

    // A server constructs its state machine again for each worker that runs queries.
    private static readonly ConditionalWeakTable<MethodInfo, IndexInputs> Known = [];

    private readonly HashSet<(Module Module, int Token)> _fields = [];

    public static IndexInputs All { get; } = new();

    public static IndexInputs Of(Delegate function)
    {
        // A compiled expression has no IL to read, and hot reload may replace it.
        var hasFixedCode = function is { HasSingleTarget: true, Method.DeclaringType: not null } && !MetadataUpdater.IsSupported;
        return hasFixedCode ? Known.GetValue(function.Method, Analyze) : All;
    }

    public bool Contains(FieldInfo field) => this == All || _fields.Contains((field.Module, field.MetadataToken));

    private static IndexInputs Analyze(MethodInfo function)
    {
        var inputs = new IndexInputs();
        return IsImmutable(function.ReturnType) && inputs.TryAddReadsOf(function, []) ? inputs : All;
    }

    private static bool IsImmutable(Type type) =>
        type is { IsByRef: false, IsByRefLike: false, IsPointer: false } && ValueModel.Of(type).IsImmutable
        && !IsConcreteBaseClass(type);

    /// <summary>The model of such a class omits its subclasses, but the row may be one, with overrides that can change.</summary>
    private static bool IsConcreteBaseClass(Type type) => type is { IsSealed: false, IsAbstract: false }
        && ValueModel.LoadableTypesOf(type.Assembly).Any(candidate => candidate.IsSubclassOf(type));

    private bool TryAddReadsOf(MethodBase method, HashSet<MethodBase> visited)
    {
        if (method.GetMethodBody()?.GetILAsByteArray() is not { } body)
        {
            return false;
        }

        foreach (var (code, token) in visited.Add(method) ? FieldWrites.InstructionsOf(body) : [])
        {
            if (Array.Exists(OpaqueInstructions, name => code.Name!.StartsWith(name, StringComparison.Ordinal)))
            {
                return false;
            }

            var isMember = code.OperandType is OperandType.InlineField or OperandType.InlineMethod;
            switch (isMember ? FieldWrites.Resolve(method, token) : null)
            {
                case FieldInfo field:
                    _fields.Add((field.Module, field.MetadataToken));
                    break;
                case MethodBase called when !TryAddCall(called, visited):
                    return false;
            }
        }

        return true;
    }

    private bool TryAddCall(MethodBase called, HashSet<MethodBase> visited)
    {
        var owner = called.DeclaringType!;
        var hasImmutableArguments = (called.IsStatic || IsImmutable(owner))
            && called.GetParameters().All(static parameter => IsImmutable(parameter.ParameterType));
        var hasKnownTarget = (!called.IsVirtual || called.IsFinal) && !JsonContract.IsFrameworkType(owner);
        return hasImmutableArguments || (hasKnownTarget && TryAddReadsOf(called, visited));
    }
}
