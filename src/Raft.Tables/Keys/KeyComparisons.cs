using System.Diagnostics.CodeAnalysis;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using Raft.Actors.Serialization.Json;
using Raft.Tables.Reflection;

namespace Raft.Tables.Keys;

/// <summary>
/// Decides from their IL whether a key's <c>Equals</c> and <c>CompareTo</c> only pass its parts to their own comparisons. Samples
/// alone would miss a method that trims a string, or treats one number specially.
/// </summary>
internal static class KeyComparisons
{
    private const BindingFlags Instance = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    // The instructions that move or compare values, by their names up to the first dot. None computes.
    private static readonly HashSet<string> HarmlessInstructions =
    [
        "nop", "dup", "pop", "ret", "throw", "ldarg", "ldarga", "ldloc", "ldloca", "stloc", "ldfld", "ldflda", "ldobj", "ldnull",
        "ldtoken", "box", "unbox", "isinst", "castclass", "constrained", "initobj", "br", "brtrue", "brfalse", "beq", "bne",
        "bge", "bgt", "ble", "blt", "ceq", "cgt", "clt",
    ];

    // The results of comparisons, and StringComparison.Ordinal.
    private static readonly HashSet<OpCode> HarmlessConstants =
        [OpCodes.Ldc_I4_M1, OpCodes.Ldc_I4_0, OpCodes.Ldc_I4_1, OpCodes.Ldc_I4_4];

    private static readonly HashSet<string> HarmlessMethods =
    [
        "Equals", "ReferenceEquals", "CompareTo", "Compare", "CompareOrdinal", "op_Equality", "op_Inequality", "op_LessThan",
        "op_GreaterThan", "get_Default", "get_Ordinal", "GetType", "GetTypeFromHandle", "get_HasValue", "GetValueOrDefault",
    ];

    /// <summary>Returns the methods that compare two keys, except those that the compiler or .NET provides.</summary>
    public static List<MethodInfo> FindHandWritten(Type type) =>
    [
        .. ValueModel.LevelsOf(type)
            .Where(static level => level != typeof(object) && level != typeof(ValueType) && !IsCompilerGenerated(level))
            .SelectMany(static level => level.GetMethods(Instance | BindingFlags.DeclaredOnly))
            .Where(static method => method.Name.Split('.')[^1] is nameof(Equals) or nameof(IComparable.CompareTo))
            .Where(method => method.GetParameters() is [var other] && type.IsAssignableTo(other.ParameterType))
            .Where(static method => !IsCompilerGenerated(method)),
    ];

    public static bool OnlyComparesParts(MethodBase method, CompositeKey key) => OnlyComparesParts(method, key, []);

    private static bool IsCompilerGenerated(MemberInfo member) => member.IsDefined(typeof(CompilerGeneratedAttribute), false);

    private static bool OnlyComparesParts(MethodBase method, CompositeKey key, HashSet<MethodBase> visited)
    {
        if (!visited.Add(method))
        {
            return true;
        }

        var isBlockHarmless = true;
        foreach (var (code, token) in InstructionsOf(method))
        {
            var called = code.OperandType == OperandType.InlineMethod ? (MethodBase)FieldWrites.Resolve(method, token) : null;
            isBlockHarmless &= called is null
                ? HarmlessConstants.Contains(code) || HarmlessInstructions.Contains(code.Name!.Split('.')[0])
                : IsHarmlessCall(called, key, visited);

            // Code that ends in an exception may do anything to create its message.
            isBlockHarmless |= code == OpCodes.Throw || called?.IsDefined(typeof(DoesNotReturnAttribute)) == true;
            if (!isBlockHarmless && code.FlowControl is FlowControl.Return or FlowControl.Branch or FlowControl.Cond_Branch)
            {
                return false;
            }
        }

        return !method.IsAbstract;
    }

    /// <summary>Omits the counters that a coverage tool injects: calls that take a constant, and return nothing.</summary>
    private static List<(OpCode Code, int Token)> InstructionsOf(MethodBase method)
    {
        var instructions = new List<(OpCode Code, int Token)>();
        foreach (var (code, token) in FieldWrites.InstructionsOf(method.GetMethodBody()?.GetILAsByteArray() ?? []))
        {
            var called = code == OpCodes.Call ? FieldWrites.Resolve(method, token) as MethodInfo : null;
            if (called is { IsStatic: true } && called.ReturnType == typeof(void) && called.GetParameters() is [_]
                && instructions[^1].Code.Name!.StartsWith("ldc.i4", StringComparison.Ordinal))
            {
                instructions.RemoveAt(instructions.Count - 1);
            }
            else
            {
                instructions.Add((code, token));
            }
        }

        return instructions;
    }

    private static bool IsHarmlessCall(MethodBase called, CompositeKey key, HashSet<MethodBase> visited)
    {
        var owner = called.DeclaringType!;
        if (owner != key.Type && (JsonContract.IsFrameworkType(owner) || Array.Exists(key.Parts, part => part.Type == owner)))
        {
            return HarmlessMethods.Contains(called.Name) || (called.IsConstructor && owner.IsAssignableTo(typeof(ITuple)));
        }

        // A generated ID validates itself in helpers that return nothing.
        var isValidation = key.IsGeneratedId && (called as MethodInfo)?.ReturnType == typeof(void);
        return isValidation || OnlyComparesParts(called, key, visited);
    }
}
