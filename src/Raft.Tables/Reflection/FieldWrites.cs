using System.Buffers.Binary;
using System.Reflection;
using System.Reflection.Emit;
using System.Runtime.CompilerServices;
using Raft.Actors.Serialization.Json;

namespace Raft.Tables.Reflection;

/// <summary>
/// Decides from a class's IL whether a field is assigned after construction. The <c>readonly</c> flag is not enough: compilers
/// omit it from captured constructor parameters, from F#'s immutable <c>let</c> bindings, and from their own bookkeeping.
/// </summary>
internal static class FieldWrites
{
    private const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private const byte TwoBytePrefix = 0xFE;

    private static readonly Dictionary<short, OpCode> Codes =
        typeof(OpCodes).GetFields().Select(static field => (OpCode)field.GetValue(null)!).ToDictionary(static code => code.Value);

    /// <summary>Returns whether code other than a constructor of its class may assign a field.</summary>
    public static bool MayChange(FieldInfo field)
    {
        if (field.IsInitOnly || !(field.IsPrivate || field.IsAssembly))
        {
            return !field.IsInitOnly;
        }

        var owner = field.DeclaringType!;
        var types = field.IsPrivate ? SelfAndNested(owner) : ValueModel.LoadableTypesOf(owner.Assembly);
        return types.SelectMany(static type => type.GetMembers(Declared).OfType<MethodBase>())
            .Where(method => !(method.IsConstructor && method.DeclaringType!.HasSameMetadataDefinitionAs(owner)))
            .Any(method => Writes(method, field));
    }

    private static IEnumerable<Type> SelfAndNested(Type type) =>
        type.GetNestedTypes(Declared).SelectMany(SelfAndNested).Prepend(type);

    private static bool Writes(MethodBase method, FieldInfo field)
    {
        var hasAddress = false;
        foreach (var (code, token) in InstructionsOf(method.GetMethodBody()?.GetILAsByteArray() ?? []))
        {
            // A call such as timeout.ToString("c") also takes the field's address, and then only loads its arguments.
            if (hasAddress && !code.Name!.StartsWith("ld", StringComparison.Ordinal))
            {
                if (code != OpCodes.Call || !IsReadOnlyMethod((MethodBase)Resolve(method, token), field.FieldType))
                {
                    return true;
                }

                hasAddress = false;
            }

            if ((code == OpCodes.Stfld || code == OpCodes.Ldflda) && Resolve(method, token).HasSameMetadataDefinitionAs(field))
            {
                if (code == OpCodes.Stfld || hasAddress)
                {
                    return true;
                }

                hasAddress = true;
            }
        }

        return false;
    }

    private static bool IsReadOnlyMethod(MethodBase method, Type receiver) =>
        method is MethodInfo { IsStatic: false } && method.DeclaringType == receiver
        && (receiver.IsDefined(typeof(IsReadOnlyAttribute)) || method.IsDefined(typeof(IsReadOnlyAttribute)));

    public static MemberInfo Resolve(MethodBase method, int token) => method.Module.ResolveMember(
        token, method.DeclaringType!.GetGenericArguments(), method.IsGenericMethod ? method.GetGenericArguments() : null)!;

    public static IEnumerable<(OpCode Code, int Token)> InstructionsOf(byte[] body)
    {
        for (var offset = 0; offset < body.Length;)
        {
            var code = Codes[(short)(body[offset] == TwoBytePrefix ? (TwoBytePrefix << 8) | body[offset + 1] : body[offset])];
            offset += code.Size;
            var size = code.OperandType switch
            {
                OperandType.InlineNone => 0,
                OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
                OperandType.InlineVar => 2,
                OperandType.InlineI8 or OperandType.InlineR => 8,
                OperandType.InlineSwitch => 4 + (4 * BinaryPrimitives.ReadInt32LittleEndian(body.AsSpan(offset))),
                _ => 4,
            };
            var operand = size switch
            {
                1 => body[offset],
                4 => BinaryPrimitives.ReadInt32LittleEndian(body.AsSpan(offset)),
                _ => 0,
            };
            yield return (code, operand);
            offset += size;
        }
    }
}
