using System.Buffers;
using System.Globalization;
using System.Reflection;
using System.Runtime.InteropServices;
using MessagePack;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;

namespace Raft.Actors.Protocol.Wire;

internal delegate void PackValue(ref MessagePackWriter writer, object value);

internal delegate object UnpackValue(ref MessagePackReader reader);

/// <summary>
/// The format of one field of a <see cref="RecordFormat"/>, with the bounds of its type. The field's declared type alone decides
/// what is created: no input names a type.
/// </summary>
internal sealed record ValueFormat(PackValue Write, UnpackValue Read)
{
    /// <summary>The maximum length of a list. The longest is that of a server's types.</summary>
    public const int MaxItems = Capabilities.MaxTypes;

    /// <summary>A configuration with its level, which a peer writes to its log, or refuses.</summary>
    public static readonly ValueFormat PeerConfiguration =
        Embedded((ref w, v) => ConfigurationCodec.Write(ref w, (Configuration)v), ConfigurationCodec.Read);

    private static readonly Dictionary<Type, ValueFormat> Ordinary = new()
    {
        [typeof(bool)] = new((ref w, v) => w.Write((bool)v), (ref r) => r.ReadBoolean()),
        [typeof(byte)] = new((ref w, v) => w.Write((byte)v), (ref r) => r.ReadByte()),
        [typeof(uint)] = new((ref w, v) => w.Write((uint)v), (ref r) => r.ReadUInt32()),
        [typeof(ulong)] = new((ref w, v) => w.Write((ulong)v), (ref r) => r.ReadUInt64()),
        [typeof(int)] = new((ref w, v) => WriteIndex(ref w, (int)v), (ref r) => checked((int)r.ReadUInt64())),
        [typeof(long)] = new((ref w, v) => WriteIndex(ref w, (long)v), (ref r) => checked((long)r.ReadUInt64())),
        [typeof(TimeSpan)] = new((ref w, v) => w.Write(((TimeSpan)v).Ticks), (ref r) => new TimeSpan(r.ReadInt64())),
        [typeof(string)] = new((ref w, v) => w.Write((string)v), (ref r) => WireReader.ToText(ReadUtf8(ref r))),
        [typeof(ServerId)] = new((ref w, v) => w.Write(((ServerId)v).Value), (ref r) => ReadServer(ref r)),
        [typeof(ReadOnlyMemory<byte>)] = new((ref w, v) => w.Write(((ReadOnlyMemory<byte>)v).Span), (ref r) => ReadBytes(ref r)),

        // These have a hand-written format for the log or for heartbeats, which also validates them. A client's configuration
        // omits the level, so that it has one format, which the clients of every release read.
        [typeof(Configuration)] = Embedded(
            (ref w, v) => ConfigurationCodec.Write(ref w, ((Configuration)v).AtLevel(GroupLevel.First)), ConfigurationCodec.Read),
        [typeof(ConsistencyCheck)] = Embedded(
            (ref w, v) => IntegrityFormat.Write(ref w, (ConsistencyCheck)v), IntegrityFormat.ReadCheck),
        [typeof(Pace)] = Embedded(
            (ref w, v) => HeartbeatFormat.WritePace(ref w, (Pace)v), (ref r) => HeartbeatFormat.ReadPace(ref r)),
        [typeof(UInt128)] = Embedded((ref w, v) => w.Group(new GroupIdentity((UInt128)v)), (ref r) => r.Group().Value),
    };

    private static readonly Dictionary<Type, ValueFormat> Signed = new()
    {
        [typeof(int)] = new((ref w, v) => w.Write((int)v), (ref r) => r.ReadInt32()),
        [typeof(long)] = new((ref w, v) => w.Write((long)v), (ref r) => r.ReadInt64()),
    };

    /// <summary>Returns the format of a field's type.</summary>
    /// <exception cref="NotSupportedException">The type has no format.</exception>
    public static ValueFormat Of(Type type, bool isSigned = false)
    {
        type = Nullable.GetUnderlyingType(type) ?? type;
        if ((isSigned ? Signed : Ordinary).TryGetValue(type, out var format))
        {
            return format;
        }

        if (type.IsEnum)
        {
            return new((ref w, v) => w.Write(Convert.ToByte(v, CultureInfo.InvariantCulture)), (ref r) => ReadEnum(ref r, type));
        }

        if (type.IsGenericType && type.GetGenericTypeDefinition() == typeof(ImmutableArray<>))
        {
            return typeof(ValueFormat).GetMethod(nameof(ListOf), BindingFlags.Static | BindingFlags.NonPublic)!
                .MakeGenericMethod(type.GenericTypeArguments)
                .CreateDelegate<Func<ValueFormat>>()();
        }

        // A derived type would lose its own fields, and a type of .NET is no record.
        if (!type.IsSealed || type.Assembly == typeof(object).Assembly)
        {
            throw new NotSupportedException($"a message cannot have a field of type {type}; use a sealed record");
        }

        var record = new RecordFormat(type);
        return new(record.Write, (ref r) => record.Read(ref r, header: null));
    }

    public static ServerId ReadServer(ref MessagePackReader reader) => WireReader.ToServer(ReadUtf8(ref reader));

    private static ValueFormat ListOf<T>()
        where T : notnull
    {
        var item = Of(typeof(T));
        return new(Write, Read);

        void Write(ref MessagePackWriter writer, object list)
        {
            var items = ((ImmutableArray<T>)list).AsSpan();
            ArgumentOutOfRangeException.ThrowIfGreaterThan(items.Length, MaxItems);
            writer.WriteArrayHeader(items.Length);
            foreach (var value in items)
            {
                item.Write(ref writer, value);
            }
        }

        object Read(ref MessagePackReader reader)
        {
            // MessagePack has refused a count that exceeds the remaining bytes.
            var count = reader.ReadArrayHeader();
            if (count > MaxItems)
            {
                throw new MalformedMessageException($"a list has {count} items; the limit is {MaxItems}");
            }

            var items = new T[count];
            for (var i = 0; i < count; i++)
            {
                items[i] = (T)item.Read(ref reader);
            }

            return ImmutableCollectionsMarshal.AsImmutableArray(items);
        }
    }

    private static ValueFormat Embedded(WriteMessage<object> write, ReadMessage read) => new(
        (ref packer, value) =>
        {
            var writer = new WireWriter(0);
            write(ref writer, value);
            packer.Write(writer.ToArray());
        },
        (ref unpacker) =>
        {
            var reader = new WireReader(ReadBytes(ref unpacker));
            var value = read(ref reader);
            reader.End();
            return value;
        });

    private static void WriteIndex(ref MessagePackWriter writer, long value)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(value);
        writer.Write(value);
    }

    private static object ReadEnum(ref MessagePackReader reader, Type type)
    {
        var value = Enum.ToObject(type, reader.ReadByte());
        return Enum.IsDefined(type, value) ? value : throw new MalformedMessageException($"{value} is not a valid {type.Name}");
    }

    private static ReadOnlySpan<byte> ReadUtf8(ref MessagePackReader reader) => Slice(reader.ReadStringSequence()).Span;

    private static ReadOnlyMemory<byte> ReadBytes(ref MessagePackReader reader) => Slice(reader.ReadBytes());

    // The input is one block of memory, so a part of it has one segment.
    private static ReadOnlyMemory<byte> Slice(ReadOnlySequence<byte>? bytes) =>
        bytes?.First ?? throw new MalformedMessageException("expected a string or bytes, but found nil");
}
