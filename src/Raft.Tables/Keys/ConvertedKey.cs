using System.Reflection;
using System.Runtime.InteropServices;
using Raft.Actors.Common.Logging;
using Raft.Actors.Serialization.Schemas;

namespace Raft.Tables.Keys;

/// <summary>The codec of a type that has an <see cref="IKeyConverter{TKey, TStored}"/>.</summary>
internal sealed class ConvertedKey : KeyCodec
{
    private static readonly string Library = typeof(ConvertedKey).Assembly.GetName().Name!;

    private readonly object _converter;
    private readonly MethodInvoker _toStored;
    private readonly MethodInvoker _fromStored;
    private readonly KeyCodec _stored;

    private ConvertedKey(Type converter, Type contract, KeyCodec stored)
        : base(contract.GenericTypeArguments[0], stored.Format)
    {
        _converter = Activator.CreateInstance(converter, nonPublic: true)!;
        _toStored = MethodInvoker.Create(contract.GetMethod(nameof(IKeyConverter<,>.ToStored))!);
        _fromStored = MethodInvoker.Create(contract.GetMethod(nameof(IKeyConverter<,>.FromStored))!);
        _stored = stored;
    }

    public override bool HasEnum => _stored.HasEnum;

    /// <summary>Returns the codec of a type; null if no loaded assembly registers a converter for it.</summary>
    /// <exception cref="NotSupportedException">The converter does not keep the type's equality or order.</exception>
    public static ConvertedKey? Find(Type type, Func<Type, KeyCodec> codecOf)
    {
        var found = AppDomain.CurrentDomain.GetAssemblies()
            .Where(static assembly => !assembly.IsDynamic
                && Array.Exists(assembly.GetReferencedAssemblies(), name => name.Name == Library))
            .SelectMany(static assembly => assembly.GetCustomAttributes<KeyConverterAttribute>())
            .Select(static attribute => attribute.Converter)
            .Distinct()
            .SelectMany(ContractsOf, static (converter, contract) => (Converter: converter, Contract: contract))
            .Where(pair => pair.Contract.GenericTypeArguments[0] == type)
            .ToList();
        if (found is not [var (converter, contract)])
        {
            return found.Count == 0 ? null : throw new NotSupportedException(
                $"'{found[0].Converter}' and '{found[1].Converter}' both convert '{type}'; remove one [assembly: KeyConverter]");
        }

        var codec = new ConvertedKey(converter, contract, codecOf(contract.GenericTypeArguments[1]));
        var problem = KeySemantics.HasValueEquality(type) ? KeySemantics.FindCounterexample(codec) : "it lacks an Equals method";
        return problem is null ? codec : throw new NotSupportedException(
            $"{type} cannot be a key with {converter.Name}, because {problem}; equal keys need equal stored values, which must "
            + "sort as the keys do");
    }

    public override TypeSchema CreateSchema() =>
        new ConvertedSchemas().Describe(Type, _converter.GetType()).AddPart("(stored)", _stored.CreateSchema());

    public override IEnumerable<object?> CreateSamples() =>
        KeySemantics.CreateValid(_stored.CreateSamples(), stored => _fromStored.Invoke(_converter, stored));

    public override void Write(List<byte> bytes, object? key)
    {
        RequireNotNull(key);
        using var culture = InvariantCultureScope.Enter();
        var start = bytes.Count;
        _stored.Write(bytes, _toStored.Invoke(_converter, key));

        // The stored type may lose something too, such as a time's offset.
        var copy = Decode(CollectionsMarshal.AsSpan(bytes)[start..]);
        if (!key.Equals(copy))
        {
            throw new ArgumentException(
                $"a key is read back as another; let {_converter.GetType().Name} keep all that Equals compares").WithKey(key);
        }
    }

    public override object? Read(ref ReadOnlySpan<byte> bytes)
    {
        using var culture = InvariantCultureScope.Enter();
        return _fromStored.Invoke(_converter, _stored.Read(ref bytes));
    }

    private static Type[] ContractsOf(Type converter)
    {
        var contracts = Array.FindAll(
            converter.GetInterfaces(),
            static contract => contract.IsGenericType && contract.GetGenericTypeDefinition() == typeof(IKeyConverter<,>));
        return contracts.Length > 0 ? contracts : throw new NotSupportedException(
            $"[KeyConverter(typeof({converter}))] is invalid; name a class that implements IKeyConverter<TKey, TStored>");
    }
}
