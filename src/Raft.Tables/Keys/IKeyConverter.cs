namespace Raft;

/// <summary>
/// Admits a type as a table's key, as a part of one, or as an indexed value, by converting it to a type that is supported.
/// Register it with <see cref="KeyConverterAttribute"/>.
/// </summary>
/// <typeparam name="TKey">The application's type. It must implement <see cref="object.Equals(object)"/>.</typeparam>
/// <typeparam name="TStored">A string, a number, a <see cref="Guid"/>, a date or time, or a tuple of these.</typeparam>
/// <remarks>
/// Equal keys must have equal stored values, and these must sort as the keys do. That is tested with sample values at startup. A
/// key that does not equal its conversion there and back fails its request. A converter must be thread-safe, runs under the
/// invariant culture, and must never change its results while a table has such keys.
/// </remarks>
/// <example>
/// <code>
/// public sealed class UlidKeys : IKeyConverter&lt;Ulid, Guid&gt;
/// {
///     public Guid ToStored(Ulid key) => key.ToGuid();
///
///     public Ulid FromStored(Guid stored) => new(stored);
/// }
/// </code>
/// </example>
public interface IKeyConverter<TKey, TStored>
    where TKey : notnull
    where TStored : notnull
{
    /// <summary>Returns the value that is stored for a key.</summary>
    /// <param name="key">The key.</param>
    TStored ToStored(TKey key);

    /// <summary>Returns the key of a stored value.</summary>
    /// <param name="stored">A result of <see cref="ToStored"/>. For any other value, the method may throw.</param>
    TKey FromStored(TStored stored);
}

/// <summary>Registers an <see cref="IKeyConverter{TKey, TStored}"/> for all tables, indexes and watches of the process.</summary>
/// <remarks>
/// Put the attribute in the assembly that declares your state, because only loaded assemblies are searched. Two converters for
/// one type are an error.
/// </remarks>
/// <param name="converter">A class with a parameterless constructor. It may implement the interface for several types.</param>
/// <example><code>[assembly: KeyConverter(typeof(UlidKeys))]</code></example>
[AttributeUsage(AttributeTargets.Assembly, AllowMultiple = true)]
public sealed class KeyConverterAttribute(Type converter) : Attribute
{
    /// <summary>The type of the converter.</summary>
    public Type Converter { get; } = converter;
}
