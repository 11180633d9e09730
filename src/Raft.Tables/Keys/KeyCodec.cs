using System.Collections.Concurrent;
using System.Diagnostics.CodeAnalysis;
using Raft.Actors.Serialization.Schemas;

namespace Raft.Tables.Keys;

/// <summary>
/// Converts keys to bytes that sort as the keys do, like FoundationDB's tuple layer. No key's bytes begin with those of another
/// key of its type, so the parts of a composite key are simply concatenated.
/// </summary>
internal abstract class KeyCodec(Type type, KeyFormat format)
{
    protected const string ConverterAdvice =
        "implement IKeyConverter<TKey, TStored>, and register it with [assembly: KeyConverter(typeof(MyConverter))]";

    private const int MaxDepth = 8;

    private static readonly ConcurrentDictionary<Type, KeyCodec> Codecs = new();

    public Type Type => type;

    public KeyFormat Format => format;

    /// <summary>Identifies the structure of the bytes. It is the same in every process, and after each allowed change.</summary>
    public string Signature => format.ToString();

    /// <summary>The declared type, by which releases are compared.</summary>
    public TypeSchema Schema => field ??= CreateSchema();

    /// <summary>Whether a part is an enum. A value without a member can bound a range, but cannot be decoded.</summary>
    public virtual bool HasEnum => false;

    /// <exception cref="NotSupportedException">The type cannot be a key.</exception>
    public static KeyCodec Of(Type type) => Codecs.GetOrAdd(type, static type => Create(type, depth: 0));

    /// <exception cref="ArgumentException">The value cannot be a key.</exception>
    public byte[] Encode(object? key, ReadOnlySpan<byte> prefix = default)
    {
        var bytes = new List<byte>(prefix.Length + 24);
        bytes.AddRange(prefix);
        Write(bytes, key);
        return [.. bytes];
    }

    public object Decode(ReadOnlySpan<byte> bytes) => Read(ref bytes)!;

    /// <exception cref="ArgumentException">A row with this key could not be listed.</exception>
    public void RequireDecodable(ReadOnlySpan<byte> bytes)
    {
        if (HasEnum)
        {
            _ = Decode(bytes);
        }
    }

    /// <summary>Returns the fingerprint that stands for a key in messages, without running the application's code.</summary>
    public string FingerprintOf(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return KeyText.FingerprintOf(KeyText.Format(format, bytes));
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            // The data check also meets the keys of a table that another release has declared with another type.
            return KeyText.FingerprintOf($"0x{Convert.ToHexStringLower(bytes)}");
        }
    }

    public virtual TypeSchema CreateSchema() => ScalarSchemas.Of(type);

    /// <summary>Returns keys with which to test a type's equality and order. The first is the most likely to be valid.</summary>
    public abstract IEnumerable<object?> CreateSamples();

    public abstract void Write(List<byte> bytes, object? key);

    /// <summary>Reads a key, and advances past it.</summary>
    public abstract object? Read(ref ReadOnlySpan<byte> bytes);

    protected static ReadOnlySpan<byte> Take(scoped ref ReadOnlySpan<byte> bytes, int count)
    {
        var taken = bytes[..count];
        bytes = bytes[count..];
        return taken;
    }

    protected void RequireNotNull([NotNull] object? key)
    {
        if (key is null)
        {
            throw new ArgumentException($"a {type.Name} in a key is null; only strings and nullable value types may be");
        }
    }

    private static KeyCodec Create(Type type, int depth)
    {
        if (Nullable.GetUnderlyingType(type) is { } underlying)
        {
            return new NullableKey(type, Create(underlying, depth));
        }

        if (SimpleKeys.Find(type) is { } simple)
        {
            return simple;
        }

        var codec = depth < MaxDepth
            ? ConvertedKey.Find(type, CreatePart) ?? (KeyCodec?)CompositeKey.Find(type, CreatePart)
            : null;
        return codec ?? throw new NotSupportedException(
            $"{type} cannot be a key or a part of one; use a string, a number, an enum, a Guid, a date or time, or a tuple or "
            + $"record of these, such as 'record struct OrderId(Guid Value)', or {ConverterAdvice}");

        KeyCodec CreatePart(Type part) => Create(part, depth + 1);
    }

    /// <summary>Null sorts first.</summary>
    private sealed class NullableKey(Type type, KeyCodec value)
        : KeyCodec(type, new KeyFormat(KeyFormat.Nullable, [(string.Empty, value.Format)]))
    {
        public override bool HasEnum => value.HasEnum;

        public override TypeSchema CreateSchema() =>
            new TypeSchema(SchemaKind.Exact, "a nullable value").AddPart(string.Empty, value.CreateSchema());

        public override IEnumerable<object?> CreateSamples() => value.CreateSamples().Append(null);

        public override void Write(List<byte> bytes, object? key)
        {
            bytes.Add(key is null ? (byte)0 : (byte)1);
            if (key is not null)
            {
                value.Write(bytes, key);
            }
        }

        public override object? Read(ref ReadOnlySpan<byte> bytes) => Take(ref bytes, 1)[0] == 0 ? null : value.Read(ref bytes);
    }
}
