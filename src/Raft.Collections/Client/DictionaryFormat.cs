using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;
using System.Text.Json;
using Raft.Actors.Common.Logging;
using Raft.Actors.Serialization.Json;

namespace Raft.Collections.Client;

/// <summary>
/// The storage format of a dictionary's keys and values, which must stay stable across releases. A key is <c>name/key</c> in
/// UTF-8. String and byte array values are stored verbatim, so that curl and raftctl can read and write them; all other
/// values are JSON.
/// </summary>
internal sealed class DictionaryFormat<TKey, TValue>
    where TKey : notnull
    where TValue : notnull
{
    // The default UTF-8 encoding maps all unpaired surrogates to the same bytes, so two different keys would collide.
    private static readonly UTF8Encoding Utf8 = new(encoderShouldEmitUTF8Identifier: false, throwOnInvalidBytes: true);

    // Static, because a value that was read through one dictionary object may be written through another.
    private static readonly ConditionalWeakTable<object, string> IncompleteValues = [];
    private static volatile bool _hasReadIncompleteValue;

    private readonly string _name;
    private readonly Func<string, object> _parseKey;
    private readonly JsonShape? _json;

    public DictionaryFormat(string name)
    {
        if (string.IsNullOrEmpty(name) || name.Contains('/', StringComparison.Ordinal))
        {
            throw new ArgumentException(
                $"'{name}' is not a valid dictionary name; it must not be empty or contain '/'.", nameof(name));
        }

        _name = name;
        Prefix = Utf8.GetBytes($"{name}/");

        // Equal keys must serialize to equal bytes in every release. JSON does not guarantee that for records, decimals or
        // dates.
        _parseKey = default(TKey) switch
        {
            null when typeof(TKey) == typeof(string) => static text => text,
            int => static text => int.Parse(text, CultureInfo.InvariantCulture),
            long => static text => long.Parse(text, CultureInfo.InvariantCulture),
            Guid => static text => Guid.Parse(text),
            _ => throw new NotSupportedException(
                $"Dictionary '{name}' cannot have keys of type '{typeof(TKey)}'; use string, int, long or Guid."),
        };
        _json = typeof(TValue) == typeof(string) || typeof(TValue) == typeof(byte[]) ? null : JsonShape.Of<TValue>();
    }

    public ReadOnlyMemory<byte> Prefix { get; }

    /// <summary>Whether values may contain records, to which another release may have added properties.</summary>
    public bool MayHaveProperties =>
        _json?.Kind is JsonShapeKind.Record or JsonShapeKind.Dictionary or JsonShapeKind.List or JsonShapeKind.Set;

    /// <summary>Whether this process has read a value of this type without a property that held data.</summary>
    public static bool HasReadIncompleteValue => _hasReadIncompleteValue;

    /// <summary>Returns a property whose data would be lost if this release rewrote a stored value, or null.</summary>
    public JsonMember? FindLostProperty(ReadOnlyMemory<byte> value) => Compare(value).Lost;

    public byte[] WriteKey(TKey key)
    {
        ArgumentNullException.ThrowIfNull(key);
        return Utf8.GetBytes(string.Create(CultureInfo.InvariantCulture, $"{_name}/{key}"));
    }

    public byte[] WriteValue(TValue value)
    {
        ArgumentNullException.ThrowIfNull(value);
        if (_hasReadIncompleteValue && IncompleteValues.TryGetValue(value, out var reason))
        {
            throw new RaftRequestException(new InvalidRequest($"the value was not written to '{_name}': {reason}"));
        }

        try
        {
            return _json is not null ? JsonContract.States.WriteVerified(value, typeof(TValue))
                : (value as byte[])?.ToArray() ?? Utf8.GetBytes((string)(object)value);
        }
        catch (RoundTripException cause)
        {
            throw new RaftRequestException(new InvalidRequest($"the value was not written to '{_name}': {cause.Message}"), cause);
        }
    }

    /// <summary>Deserializes a key.</summary>
    /// <exception cref="InvalidDataException">The key was written with a different type.</exception>
    public TKey ReadKey(ReadOnlyMemory<byte> key)
    {
        try
        {
            return (TKey)_parseKey(Utf8.GetString(key.Span[Prefix.Length..]));
        }
        catch (Exception cause) when (cause is FormatException or OverflowException or DecoderFallbackException)
        {
            // The parser's message quotes the key.
            throw Unreadable("key", key, typeof(TKey), cause: null);
        }
    }

    /// <summary>Deserializes a value for the application, and remembers if writing it back would lose data.</summary>
    /// <exception cref="InvalidDataException">The value was written with a different type, or a property was renamed.</exception>
    public TValue ReadValue(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value)
    {
        var read = Deserialize(key, value, out var lost);
        if (lost is { } property)
        {
            _hasReadIncompleteValue = true;
            IncompleteValues.AddOrUpdate(read, property.DescribeUnknown());
        }

        return read;
    }

    /// <summary>Deserializes a value, and returns its <see cref="FindLostProperty"/>.</summary>
    /// <inheritdoc cref="ReadValue" path="/exception"/>
    public TValue Deserialize(ReadOnlyMemory<byte> key, ReadOnlyMemory<byte> value, out JsonMember? lost)
    {
        // This comes first, because a constructor may reject the default of a renamed property, with a less helpful error.
        (lost, var rename) = Compare(value);
        if (rename is not null)
        {
            throw new InvalidDataException($"A value of '{_name}' was not read, because {rename}.")
                .WithKey(Encoding.UTF8.GetString(key.Span));
        }

        try
        {
            return _json is not null
                ? (TValue)JsonContract.States.Read(value.Span, typeof(TValue))
                : (TValue)(typeof(TValue) == typeof(string) ? Utf8.GetString(value.Span) : (object)value.ToArray());
        }
        catch (Exception cause) when (cause is JsonException or NotSupportedException or DecoderFallbackException)
        {
            throw Unreadable("value", key, typeof(TValue), cause);
        }
    }

    /// <summary>Compares a value's properties with the type's. One pass suffices unless the value has an unknown one.</summary>
    private (JsonMember? Lost, string? Rename) Compare(ReadOnlyMemory<byte> value)
    {
        if (!MayHaveProperties)
        {
            return default;
        }

        try
        {
            var lost = JsonUsage.FindLost(value.Span, _json!, out var mayHaveUnknownName);
            return (lost, mayHaveUnknownName ? RenamedProperties.Find(value, _json!) : null);
        }
        catch (Exception cause) when (cause is JsonException or InvalidOperationException)
        {
            // No release wrote this value. Deserializing it reports that, and overwriting it is the way to correct it.
            return default;
        }
    }

    private InvalidDataException Unreadable(string what, ReadOnlyMemory<byte> key, Type type, Exception? cause) =>
        new InvalidDataException(
            $"A {what} is not a valid '{type}'; open '{_name}' with the same types everywhere."
                + (cause is null ? null : $" Cause: {cause.Message}"),
            cause)
            .WithKey(Encoding.UTF8.GetString(key.Span));
}
