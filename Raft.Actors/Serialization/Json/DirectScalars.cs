using System.Buffers;
using System.Buffers.Text;
using System.Numerics;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Serialization.Json;

/// <summary>Converts a scalar with the contract's converter. Subclasses handle the most common spellings themselves.</summary>
internal class DirectScalar<T>(JsonTypeInfo<T> info) : DirectCodec<T>
{
    private readonly JsonConverter<T> _converter = (JsonConverter<T>)info.Converter;
    private readonly bool _isQuoted = Type.GetTypeCode(typeof(T)) is TypeCode.String or TypeCode.DateTime or TypeCode.Object;

    public override T Read(ref DirectReader reader)
    {
        // Only the serializer knows what null or a quoted number means.
        if (reader.Rest is [var first, ..] && (_isQuoted ? first == '"' : (char)first is '-' or (>= '0' and <= '9'))
            && TryConvert(reader.Rest, out var value, out var length) && CanEncodeDirectly(value))
        {
            reader.Skip(length);
            return value;
        }

        reader.Decline();
        return default!;
    }

    public override void Write(ref DirectWriter writer, T value)
    {
        if (CanEncodeDirectly(value))
        {
            writer.Append(JsonSerializer.SerializeToUtf8Bytes(value, info));
        }
        else
        {
            writer.Decline();
        }
    }

    protected virtual bool CanEncodeDirectly(T value) => value switch
    {
        null => false,
        string text => JsonContract.IsWellFormed(text),
        DateTime time => time.Kind != DateTimeKind.Local,
        double number => double.IsFinite(number),
        float number => float.IsFinite(number),
        _ => true,
    };

    private bool TryConvert(ReadOnlySpan<byte> json, out T value, out int length)
    {
        try
        {
            var tokens = new Utf8JsonReader(json);
            tokens.Read();
            value = _converter.Read(ref tokens, typeof(T), info.Options)!;
            length = (int)tokens.BytesConsumed;
            return true;
        }
        catch (Exception cause) when (cause is JsonException or FormatException or InvalidOperationException)
        {
            // The contract reads the JSON again, and reports the error with its path.
            value = default!;
            length = 0;
            return false;
        }
    }
}

internal sealed class DirectEnum<T>(JsonTypeInfo<T> info) : DirectScalar<T>(info)
    where T : struct, Enum
{
    protected override bool CanEncodeDirectly(T value) => Enum.IsDefined(value);
}

/// <summary>A UTC time has the round-trip format, without the zeros at the end of its fraction.</summary>
internal sealed class DirectDateTime(JsonTypeInfo<DateTime> info) : DirectScalar<DateTime>(info)
{
    private const int SecondsEnd = 19;
    private const int FractionEnd = 27;

    public override DateTime Read(ref DirectReader reader)
    {
        if (reader.Rest is [(byte)'"', .. var text]
            && text.IndexOf((byte)'"') - 1 is (SecondsEnd or (> SecondsEnd + 1 and <= FractionEnd)) and var end
            && text[end] == 'Z')
        {
            Span<byte> padded = stackalloc byte[FractionEnd + 1];
            "0000-00-00T00:00:00.0000000Z"u8.CopyTo(padded);
            text[..end].CopyTo(padded);
            if (Utf8Parser.TryParse(padded, out DateTime time, out var length, 'O') && length == padded.Length)
            {
                reader.Skip(end + "\"Z\"".Length);
                return time;
            }
        }

        return base.Read(ref reader);
    }
}

internal sealed class DirectGuid(JsonTypeInfo<Guid> info) : DirectScalar<Guid>(info)
{
    private const int Length = 36;

    public override Guid Read(ref DirectReader reader)
    {
        if (reader.Rest is [(byte)'"', .. var text] && text.Length > Length && text[Length] == '"'
            && Utf8Parser.TryParse(text[..Length], out Guid id, out _, 'D'))
        {
            reader.Skip(Length + 2);
            return id;
        }

        return base.Read(ref reader);
    }
}

internal sealed class DirectBoolean : DirectCodec<bool>
{
    public override bool Read(ref DirectReader reader)
    {
        if (reader.TrySkip("true"u8))
        {
            return true;
        }

        reader.Expect("false"u8);
        return false;
    }

    public override void Write(ref DirectWriter writer, bool value) => writer.Append(value ? "true"u8 : "false"u8);
}

internal sealed class DirectInteger<T>(JsonTypeInfo<T> info) : DirectScalar<T>(info)
    where T : IBinaryInteger<T>, IMinMaxValue<T>
{
    public override T Read(ref DirectReader reader)
    {
        var json = reader.Rest;
        var isNatural = json is [>= (byte)'1' and <= (byte)'9', ..] or [(byte)'0', < (byte)'0' or > (byte)'9', ..];
        if (!isNatural || !Utf8Parser.TryParse(json, out ulong number, out var length)
            || number > ulong.CreateTruncating(T.MaxValue))
        {
            return base.Read(ref reader);
        }

        reader.Skip(length);
        return T.CreateTruncating(number);
    }

    public override void Write(ref DirectWriter writer, T value) => writer.AppendNumber(value);
}

internal sealed class DirectDecimal(JsonTypeInfo<decimal> info) : DirectScalar<decimal>(info)
{
    // So many digits always fit into a long.
    private const int MaxDigits = 18;

    public override decimal Read(ref DirectReader reader)
    {
        var json = reader.Rest;
        var digits = 0L;
        var whole = AddDigits(json, ref digits);
        var scale = json[whole..] is [(byte)'.', .. var fraction] ? AddDigits(fraction, ref digits) : 0;
        var hasLeadingZero = whole > 1 && json[0] == '0';
        if (whole == 0 || whole + scale > MaxDigits || hasLeadingZero)
        {
            return base.Read(ref reader);
        }

        // What remains of another spelling, such as an exponent, is no delimiter, so the caller declines it.
        reader.Skip(scale == 0 ? whole : whole + 1 + scale);
        return new decimal((int)digits, (int)(digits >> 32), hi: 0, isNegative: false, (byte)scale);
    }

    public override void Write(ref DirectWriter writer, decimal value) => writer.AppendNumber(value);

    /// <summary>Appends the digits at the start of a text to a number, and returns their count.</summary>
    private static int AddDigits(ReadOnlySpan<byte> text, ref long number)
    {
        var count = 0;
        for (; count < text.Length && char.IsAsciiDigit((char)text[count]); count++)
        {
            number = unchecked((number * 10) + (text[count] - '0'));
        }

        return count;
    }
}

internal sealed class DirectString(JsonTypeInfo<string> info) : DirectScalar<string>(info)
{
    private static readonly SearchValues<byte> Unescaped = SearchValues.Create(
        [.. Enumerable.Range(' ', '~' - ' ' + 1).Except(['"', '\\']).Select(static code => (byte)code)]);

    public override string Read(ref DirectReader reader)
    {
        if (reader.Rest is [(byte)'"', .. var text] && text.IndexOfAnyExcept(Unescaped) is >= 0 and var end && text[end] == '"')
        {
            reader.Skip(end + 2);
            return Encoding.Latin1.GetString(text[..end]);
        }

        return base.Read(ref reader);
    }

    public override void Write(ref DirectWriter writer, string value)
    {
        if (value is null)
        {
            writer.Decline();
            return;
        }

        var quoted = writer.GetSpan(value.Length + 2);
        var text = quoted[1..^1];
        if (Ascii.FromUtf16(value, text, out _) != OperationStatus.Done || text.ContainsAnyExcept(Unescaped))
        {
            base.Write(ref writer, value);
            return;
        }

        quoted[0] = (byte)'"';
        quoted[^1] = (byte)'"';
        writer.Advance(quoted.Length);
    }
}
