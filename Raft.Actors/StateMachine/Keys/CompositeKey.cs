using System.Reflection;
using System.Runtime.CompilerServices;

namespace Raft.Actors.StateMachine.Keys;

/// <summary>
/// The codec of tuples, records and typed IDs: types with a constructor whose parameters are their public members. They sort by
/// those parameters, in order. A typed ID has the bytes of its value, so a release may introduce one.
/// </summary>
internal sealed class CompositeKey : KeyCodec
{
    private const BindingFlags PublicMember = BindingFlags.Instance | BindingFlags.Public | BindingFlags.IgnoreCase;

    private readonly Type _type;
    private readonly ConstructorInvoker _constructor;
    private readonly (string Name, Func<object, object?> Get, KeyCodec Codec)[] _parts;

    private CompositeKey(Type type, ConstructorInfo constructor, Func<Type, KeyCodec> codecOf)
    {
        _type = type;
        _constructor = ConstructorInvoker.Create(constructor);
        _parts = Array.ConvertAll(
            constructor.GetParameters(), part => (part.Name!, FindGetter(type, part)!, codecOf(part.ParameterType)));
        Layout = string.Concat(_parts.Select(static part => part.Codec.Layout));
    }

    public override string Layout { get; }

    public override string Signature
    {
        get
        {
            if (_parts is [var only])
            {
                return only.Codec.Signature;
            }

            // The names show when a release swaps two parts of the same type.
            var isTuple = _type.IsAssignableTo(typeof(ITuple));
            var parts = _parts.Select(part => isTuple ? part.Codec.Signature : $"{part.Codec.Signature} {part.Name}");
            return $"({string.Join(", ", parts)})";
        }
    }

    /// <summary>Returns the codec of a type; null if it has no such constructor, or no equality of its own.</summary>
    public static CompositeKey? Find(Type type, Func<Type, KeyCodec> codecOf)
    {
        if (type.IsAbstract || type.GetMethod(nameof(Equals), [typeof(object)])?.DeclaringType == typeof(object))
        {
            return null;
        }

        var constructor = type.GetConstructors(BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic)
            .Where(candidate => candidate.GetParameters() is [_, ..] parts
                && Array.TrueForAll(parts, part => FindGetter(type, part) is not null))
            .MaxBy(static candidate => candidate.GetParameters().Length);
        return constructor is null ? null : new CompositeKey(type, constructor, codecOf);
    }

    public override void Write(List<byte> bytes, object? key)
    {
        if (key is null)
        {
            throw new ArgumentException($"a {_type.Name} in a key is null; only strings and nullable value types may be");
        }

        var values = Array.ConvertAll(_parts, part => part.Get(key));
        for (var i = 0; i < _parts.Length; i++)
        {
            _parts[i].Codec.Write(bytes, values[i]);
        }

        // Two keys that differ only outside of these parts would overwrite each other's row.
        if (key is not ITuple && !key.Equals(_constructor.Invoke(values.AsSpan())))
        {
            throw new ArgumentException(
                $"the key '{key}' differs from the {_type.Name} that its constructor creates from "
                + $"{string.Join(", ", _parts.Select(static part => part.Name))}; make each of its members a parameter");
        }
    }

    public override object? Read(ref ReadOnlySpan<byte> bytes)
    {
        var values = new object?[_parts.Length];
        for (var i = 0; i < values.Length; i++)
        {
            values[i] = _parts[i].Codec.Read(ref bytes);
        }

        return _constructor.Invoke(values.AsSpan());
    }

    private static Func<object, object?>? FindGetter(Type type, ParameterInfo part)
    {
        foreach (var member in type.GetMember(part.Name ?? string.Empty, PublicMember))
        {
            switch (member)
            {
                case PropertyInfo { GetMethod: { } getter } when getter.ReturnType == part.ParameterType:
                    return MethodInvoker.Create(getter).Invoke;
                case FieldInfo field when field.FieldType == part.ParameterType:
                    return field.GetValue;
            }
        }

        return null;
    }
}
