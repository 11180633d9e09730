using System.Globalization;
using System.Numerics;
using System.Runtime.InteropServices;
using System.Text;
using Raft.Actors.Common.Logging;
using Raft.Actors.Serialization.Json;
using Raft.Actors.Serialization.Schemas;

namespace Raft.Tables.Keys;

/// <summary>The codecs of strings, numbers, times and GUIDs. Values that .NET finds equal have the same bytes.</summary>
internal static class SimpleKeys
{
    public const string Text = "string";

    private const int MaxDecimalScale = 28;

    private static readonly Dictionary<Type, KeyCodec> Codecs = new()
    {
        [typeof(string)] = new StringKey(),
        [typeof(Guid)] = new GuidKey(),
        [typeof(sbyte)] = Integer<sbyte>(),
        [typeof(byte)] = Integer<byte>(),
        [typeof(short)] = Integer<short>(),
        [typeof(ushort)] = Integer<ushort>(),
        [typeof(int)] = Integer<int>(),
        [typeof(uint)] = Integer<uint>(),
        [typeof(long)] = Integer<long>(),
        [typeof(ulong)] = Integer<ulong>(),
        [typeof(Int128)] = Integer<Int128>(),
        [typeof(UInt128)] = Integer<UInt128>(),
        [typeof(char)] = Number<char>("char", static key => key, static number => (char)number),
        [typeof(bool)] = Number<bool>("bool", static key => key ? 1 : 0, static number => !number.IsZero),
        [typeof(decimal)] = Number<decimal>("decimal", FromDecimal, ToDecimal),
        [typeof(double)] = Number<double>("double", FromDouble, ToDouble),
        [typeof(float)] = Number<float>("float", static key => FromDouble(key), static number => (float)ToDouble(number)),
        [typeof(Half)] = Number<Half>("Half", FromHalf, ToHalf),
        [typeof(TimeSpan)] = Number<TimeSpan>("TimeSpan", static key => key.Ticks, static ticks => new((long)ticks)),
        [typeof(TimeOnly)] = Number<TimeOnly>("TimeOnly", static key => key.Ticks, static ticks => new((long)ticks)),
        [typeof(DateOnly)] =
            Number<DateOnly>("DateOnly", static key => key.DayNumber, static day => DateOnly.FromDayNumber((int)day)),
        [typeof(DateTime)] = Number<DateTime>("time", FromDateTime, static ticks => new((long)ticks, DateTimeKind.Utc)),
        [typeof(DateTimeOffset)] =
            Number<DateTimeOffset>("time", static key => key.UtcTicks, static ticks => new((long)ticks, TimeSpan.Zero)),
    };

    /// <summary>The codec that reads the keys of all integer types and enums.</summary>
    public static KeyCodec AnyInteger { get; } = Integer<BigInteger>();

    public static KeyCodec? Find(Type type)
    {
        if (!type.IsEnum)
        {
            return Codecs.GetValueOrDefault(type);
        }

        var members = ScalarSchemas.HasOwnMembers(type) ? new EnumShape(type) : null;
        return new NumberKey(
            type,
            "integer",
            static key => (BigInteger)Convert.ToDecimal(key, CultureInfo.InvariantCulture),
            number => ToEnum(number, type, members));
    }

    /// <summary>Returns the start of the bytes of all strings that start with a text.</summary>
    public static byte[] EncodeStart(string text) => Codecs[typeof(string)].Encode(text)[..^1];

    private static NumberKey Integer<T>()
        where T : IBinaryInteger<T> => Number<T>("integer", BigInteger.CreateChecked, T.CreateChecked);

    private static NumberKey Number<T>(string name, Func<T, BigInteger> encode, Func<BigInteger, T> decode)
        where T : notnull => new(typeof(T), name, key => encode((T)key), number => decode(number));

    private static object ToEnum(BigInteger number, Type type, EnumShape? members)
    {
        if (members?.PartsOf((Int128)number).All(members.Contains) == false)
        {
            throw new ArgumentException($"a key holds {number}, which is not a member of the enum '{type.Name}'; declare it");
        }

        var underlying = Enum.GetUnderlyingType(type);
        return Enum.ToObject(type, Convert.ChangeType((decimal)number, underlying, CultureInfo.InvariantCulture));
    }

    private static BigInteger FromDateTime(DateTime key) => key.Kind != DateTimeKind.Local
        ? key.Ticks
        : throw new ArgumentException("a key is a local time, which depends on the server; use UTC").WithKey(key);

    private static BigInteger FromDouble(double key)
    {
        if (double.IsNaN(key))
        {
            throw new ArgumentException("NaN cannot be a key, because it has no place in the order of numbers");
        }

        // The bits of positive doubles sort as their values do.
        return Math.Sign(key) * BitConverter.DoubleToInt64Bits(Math.Abs(key));
    }

    private static double ToDouble(BigInteger number) =>
        number.Sign * BitConverter.Int64BitsToDouble((long)BigInteger.Abs(number));

    // FromDouble refuses NaN. Its bits would not do, because every sample would be decoded as zero.
    private static BigInteger FromHalf(Half key) => FromDouble((double)key).Sign * BitConverter.HalfToInt16Bits(Half.Abs(key));

    private static Half ToHalf(BigInteger number) =>
        (Half)number.Sign * BitConverter.Int16BitsToHalf((short)BigInteger.Abs(number));

    private static BigInteger FromDecimal(decimal key)
    {
        var bits = decimal.GetBits(key);
        var digits = new decimal(bits[0], bits[1], bits[2], key < 0, scale: 0);
        return (BigInteger)digits * BigInteger.Pow(10, MaxDecimalScale - key.Scale);
    }

    private static decimal ToDecimal(BigInteger number)
    {
        byte scale = MaxDecimalScale;
        while (scale > 0 && (number % 10).IsZero)
        {
            number /= 10;
            scale--;
        }

        var bits = decimal.GetBits((decimal)number);
        return new decimal(bits[0], bits[1], bits[2], number.Sign < 0, scale);
    }

    /// <summary>A byte for the sign and the length, then the shortest big-endian two's complement.</summary>
    private sealed class NumberKey(Type type, string name, Func<object, BigInteger> encode, Func<BigInteger, object> decode)
        : KeyCodec(type, new KeyFormat(name, []))
    {
        private const int Middle = 0x80;

        private static readonly BigInteger[] Samples = [1, 0, 2, 4, 10, 256, 2026, int.MaxValue, -1, -2];

        public override bool HasEnum { get; } = type.IsEnum;

        public override IEnumerable<object?> CreateSamples()
        {
            if (HasEnum)
            {
                return Enum.GetValues(Type).Cast<object>();
            }

            // A float is stored as a double, whose smallest values would all be rounded to zero.
            return KeySemantics.CreateValid(Samples, Type == typeof(float) ? static number => (float)number : decode);
        }

        public override void Write(List<byte> bytes, object? key)
        {
            if (key is int or long)
            {
                WriteInteger(bytes, key is int small ? small : (long)key);
                return;
            }

            var number = encode(key!);
            Span<byte> digits = stackalloc byte[number.GetByteCount()];
            _ = number.TryWriteBytes(digits, out var length, isBigEndian: true);
            bytes.Add((byte)(number.Sign < 0 ? Middle - length : Middle + length));
            bytes.AddRange(digits);
        }

        public override object? Read(ref ReadOnlySpan<byte> bytes)
        {
            var length = Math.Abs(Take(ref bytes, 1)[0] - Middle);
            return decode(new BigInteger(Take(ref bytes, length), isBigEndian: true));
        }

        /// <summary>Writes the most common parts without a <see cref="BigInteger"/>, which takes several times as long.</summary>
        private static void WriteInteger(List<byte> bytes, long number)
        {
            var bits = 64 - (int)long.LeadingZeroCount(number < 0 ? ~number : number);
            var length = (bits / 8) + 1;
            bytes.Add((byte)(number < 0 ? Middle - length : Middle + length));
            for (var shift = 8 * (length - 1); shift >= 0; shift -= 8)
            {
                bytes.Add((byte)(number >> shift));
            }
        }
    }

    /// <summary>Big-endian, so that version 7 GUIDs sort by their time.</summary>
    private sealed class GuidKey() : KeyCodec(typeof(Guid), new KeyFormat(nameof(Guid), []))
    {
        private const int Length = 16;

        public override IEnumerable<object?> CreateSamples() => Enumerable.Range(0, Length + 1)
            .Select(static set => (object)new Guid([.. Enumerable.Range(0, Length).Select(i => (byte)(i == set ? 0x81 : 0))]));

        public override void Write(List<byte> bytes, object? key) => bytes.AddRange(((Guid)key!).ToByteArray(bigEndian: true));

        public override object? Read(ref ReadOnlySpan<byte> bytes) => new Guid(Take(ref bytes, Length), bigEndian: true);
    }

    /// <summary>UTF-8 with a terminator, so strings sort by code point, and null before all of them.</summary>
    private sealed class StringKey() : KeyCodec(typeof(string), new KeyFormat(Text, []))
    {
        private const byte Null = 0;
        private const byte Terminator = 1;
        private const byte Escape = 2;

        public override IEnumerable<object?> CreateSamples() =>
            ["abc", "ABC", "Bcd", "abc ", "ab", "2", "10", "02", "ann@a.org", "Ann@A.org", "Bob@a.org", "\u00e9", "e\u0301", ""];

        public override void Write(List<byte> bytes, object? key)
        {
            if (key is not string text)
            {
                bytes.Add(Null);
                return;
            }

            if (!JsonContract.IsWellFormed(text))
            {
                throw new ArgumentException("a key contains half of a surrogate pair; cut strings only between characters");
            }

            foreach (var unit in Encoding.UTF8.GetBytes(text))
            {
                if (unit <= Escape)
                {
                    bytes.Add(Escape);
                }

                bytes.Add(unit);
            }

            bytes.Add(Terminator);
        }

        public override object? Read(ref ReadOnlySpan<byte> bytes)
        {
            var unit = Take(ref bytes, 1)[0];
            if (unit == Null)
            {
                return null;
            }

            var text = new List<byte>(bytes.Length);
            while (unit != Terminator)
            {
                text.Add(unit == Escape ? Take(ref bytes, 1)[0] : unit);
                unit = Take(ref bytes, 1)[0];
            }

            return Encoding.UTF8.GetString(CollectionsMarshal.AsSpan(text));
        }
    }
}
