using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using System.Text.Json;

namespace Raft.Actors.Api.Json;

/// <summary>
/// Computes a 64-bit digest of JSON that is equal for equal states, incrementally and without copying. The hashes of the
/// members of sets, dictionaries and records are summed, so their order does not matter.
/// </summary>
/// <remarks>
/// Replicas of different releases compare digests, so any change to the result requires a new <see cref="Version"/>.
/// </remarks>
internal sealed class JsonDigest
{
    private const int Version = 1;
    private const int StepBytes = 32 * 1024;

    // The hash of null and of an empty string or collection. JsonContract deserializes a null string or collection as an
    // empty one, so a property with any of these values counts as absent.
    private const ulong Absent = 0;

    private static readonly byte[] Padding = new byte[StepBytes];

    private readonly ReadOnlyMemory<byte> _json;
    private readonly Stack<Container> _parents = new();
    private Container _current;
    private JsonReaderState _readerState;
    private int _offset;
    private long _unreportedBytes;
    private byte[] _unescaped = [];

    private JsonDigest(ReadOnlyMemory<byte> json, JsonShape shape)
    {
        _json = json;
        _current = new Container(JsonShape.Opaque, isObject: false) { Next = shape };
    }

    /// <summary>
    /// Returns the name of the digest format for a type. The name changes whenever the type's JSON structure does.
    /// </summary>
    public static string FormatOf<T>() => $"json/{Version}/{JsonShape.Fingerprint<T>()}";

    /// <summary>
    /// Computes the digest in steps. Yields one zero byte for each byte of values hashed, followed by the digest. The zeros
    /// let the consumer, which throttles by the bytes that it receives, pause between steps.
    /// </summary>
    public static IEnumerable<ReadOnlyMemory<byte>> BlocksOf<T>(ReadOnlyMemory<byte> json)
    {
        var digest = new JsonDigest(json, JsonShape.Of<T>());
        for (var hasMore = true; hasMore;)
        {
            hasMore = digest.Step();
            do
            {
                var length = (int)Math.Min(digest._unreportedBytes, Padding.Length);
                digest._unreportedBytes -= length;
                yield return Padding.AsMemory(0, length);
            }
            while (digest._unreportedBytes > 0);
        }

        var result = new byte[sizeof(ulong)];
        BinaryPrimitives.WriteUInt64LittleEndian(result, digest._current.Hash);
        yield return result;
    }

    /// <summary>
    /// Mixes the bits of a value with the SplitMix64 finalizer, a bijection. No cryptographic hash is needed, because the
    /// digest detects accidental divergence, not attacks.
    /// </summary>
    private static ulong Mix(ulong value)
    {
        value += 0x9E3779B97F4A7C15;
        value = (value ^ (value >> 30)) * 0xBF58476D1CE4E5B9;
        value = (value ^ (value >> 27)) * 0x94D049BB133111EB;
        return value ^ (value >> 31);
    }

    private static ulong Hash(ReadOnlySpan<byte> bytes)
    {
        var hash = Mix((ulong)bytes.Length);
        for (; bytes.Length >= sizeof(ulong); bytes = bytes[sizeof(ulong)..])
        {
            hash = Mix(hash ^ BinaryPrimitives.ReadUInt64LittleEndian(bytes));
        }

        var tail = 0UL;
        foreach (var octet in bytes)
        {
            tail = (tail << 8) | octet;
        }

        return Mix(hash ^ tail);
    }

    /// <summary>Removes the scale of a decimal and the sign of zero: 1.50 equals 1.5, and -0.0 equals 0.</summary>
    private static ReadOnlySpan<byte> TrimNumber(ReadOnlySpan<byte> number)
    {
        if (number.Contains((byte)'.') && !number.ContainsAny("eE"u8))
        {
            number = number.TrimEnd((byte)'0').TrimEnd((byte)'.');
        }

        return number.SequenceEqual("-0"u8) ? "0"u8 : number;
    }

    private bool Step()
    {
        var reader = new Utf8JsonReader(_json.Span[_offset..], isFinalBlock: true, _readerState);
        while (reader.BytesConsumed < StepBytes)
        {
            if (!reader.Read())
            {
                return false;
            }

            OnToken(ref reader);
        }

        _offset = _offset + (int)reader.BytesConsumed;
        _readerState = reader.CurrentState;
        return true;
    }

    private void OnToken(ref Utf8JsonReader reader)
    {
        switch (reader.TokenType)
        {
            case JsonTokenType.PropertyName:
                OnName(ref reader);
                break;
            case JsonTokenType.StartObject when JsonEnvelope.IsAtStartOf(_json.Span[(_offset + (int)reader.TokenStartIndex)..]):
                _parents.Push(_current);
                _current = new Container(JsonShape.Opaque, isObject: true) { Next = _current.Next, IsEnvelope = true };
                break;
            case JsonTokenType.StartObject or JsonTokenType.StartArray:
                _parents.Push(_current);
                _current = new Container(_current.Next, reader.TokenType == JsonTokenType.StartObject);
                break;
            case JsonTokenType.EndObject or JsonTokenType.EndArray:
                var ended = _current;
                _current = _parents.Pop();
                Add(ended.Shape.Kind == JsonShapeKind.Record ? Mix(ended.Hash) : ended.Hash);
                break;
            case JsonTokenType.Null:
                Add(Absent);
                break;
            default:
                var text = TextOf(ref reader);
                Add(text.IsEmpty ? Absent : HashScalar(text, _current.Next, reader.TokenType == JsonTokenType.Number));
                break;
        }
    }

    private void OnName(ref Utf8JsonReader reader)
    {
        // Only the value of an envelope counts. The id of a shared object depends on the order of dictionaries.
        if (_current.IsEnvelope)
        {
            if (!reader.ValueTextEquals(JsonEnvelope.Value))
            {
                reader.Skip();
            }

            return;
        }

        var text = TextOf(ref reader);
        var shape = _current.Shape;
        if (shape.Kind != JsonShapeKind.Record)
        {
            _current.Name = HashScalar(text, shape.Key, isNumber: false);
            return;
        }

        _current.Name = Hash(text);
        var name = Encoding.UTF8.GetString(text);
        if (shape.Properties.TryGetValue(name, out var property))
        {
            _current.Next = property;
        }
        else if (name == JsonContract.Discriminator && shape.Derived.Count > 0 && reader.Read())
        {
            // The serializer writes the discriminator before all properties.
            var discriminator = TextOf(ref reader);
            _current.Shape = shape.Derived.GetValueOrDefault(Encoding.UTF8.GetString(discriminator), shape);
            Add(Hash(discriminator));
        }
        else
        {
            reader.Skip();
        }
    }

    private void Add(ulong value)
    {
        if (_current.IsEnvelope)
        {
            _current.Hash += value;
        }
        else if (_current.Shape.Kind == JsonShapeKind.List)
        {
            _current.Hash = Mix(Mix(_current.Hash) + value);
        }
        else if (value != Absent || _current.Shape.Kind != JsonShapeKind.Record)
        {
            _current.Hash += Mix(Mix(_current.Name) + value);
        }
    }

    /// <summary>
    /// Hashes a scalar. Floats and times are hashed by value, because their formatting depends on the runtime and their
    /// offset on the server.
    /// </summary>
    private ulong HashScalar(ReadOnlySpan<byte> text, JsonShape shape, bool isNumber)
    {
        var culture = CultureInfo.InvariantCulture;
        long? value = shape.Kind switch
        {
            JsonShapeKind.Float32 when float.TryParse(text, culture, out var number) => BitsOf(number),
            JsonShapeKind.Float64 when double.TryParse(text, culture, out var number) => BitsOf(number),
            JsonShapeKind.Instant when DateTimeOffset.TryParse(
                Encoding.UTF8.GetString(text), culture, DateTimeStyles.AssumeUniversal, out var time) => time.UtcTicks,
            _ => null,
        };
        if (value is { } bits)
        {
            _unreportedBytes += sizeof(long);
            return Mix((ulong)bits);
        }

        text = isNumber || shape.Kind == JsonShapeKind.Number ? TrimNumber(text) : text;
        _unreportedBytes += text.Length;
        return Hash(text);

        // All NaNs hash alike, because the sign of NaN depends on the CPU.
        static long BitsOf(double number)
        {
            if (double.IsNaN(number))
            {
                return -1;
            }

            if (number == 0)
            {
                return 0;
            }

            return BitConverter.DoubleToInt64Bits(number);
        }
    }

    /// <summary>
    /// Returns the unescaped text of the current token. Escaped text cannot be hashed, because the set of escaped characters
    /// depends on the runtime's Unicode data.
    /// </summary>
    private ReadOnlySpan<byte> TextOf(scoped ref Utf8JsonReader reader)
    {
        if (!reader.ValueIsEscaped)
        {
            var quote = reader.TokenType is JsonTokenType.String or JsonTokenType.PropertyName ? 1 : 0;
            return _json.Span.Slice(_offset + (int)reader.TokenStartIndex + quote, reader.ValueSpan.Length);
        }

        if (_unescaped.Length < reader.ValueSpan.Length)
        {
            _unescaped = new byte[reader.ValueSpan.Length];
        }

        return _unescaped.AsSpan(0, reader.CopyString(_unescaped));
    }

    /// <summary>A JSON object or array that is being hashed and has not been closed yet.</summary>
    private struct Container
    {
        public JsonShape Shape;

        /// <summary>The shape of the next value.</summary>
        public JsonShape Next;

        /// <summary>The hash of the next value's key; 0 in an array.</summary>
        public ulong Name;
        public ulong Hash;

        /// <summary>Whether this is a <see cref="JsonEnvelope"/>, which hashes as its value does.</summary>
        public bool IsEnvelope;

        /// <summary>
        /// Creates a container. JSON that does not match its expected shape, such as the envelope of a polymorphic
        /// collection, is treated as <see cref="JsonShape.Opaque"/>.
        /// </summary>
        public Container(JsonShape shape, bool isObject)
        {
            shape = isObject ? shape : shape.Entries ?? shape;
            Shape = isObject == (shape.Kind is JsonShapeKind.Record or JsonShapeKind.Dictionary) ? shape : JsonShape.Opaque;
            Next = Shape.Element;
        }
    }
}
