using System.Buffers;
using System.Reflection;
using MessagePack;
using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.Protocol.Wire;

/// <summary>
/// The format of a record, derived from its declaration: a MessagePack array of numbered fields. The constructor's parameters
/// are the first fields, and are required. Every other property has its number in a <see cref="KeyAttribute"/>, and keeps its
/// initial value if the sender's release lacks it. Fields with unknown numbers are skipped.
/// </summary>
/// <remarks>
/// MessagePack's own object formatters trust the sender: they put nil into a property that is not nullable, accept any number
/// for an enum or an index, and pass a default for a missing argument, which for an outcome would mean "done".
/// </remarks>
internal sealed class RecordFormat
{
    private const BindingFlags AnyInstance = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    private readonly ConstructorInfo _constructor;
    private readonly int _required;

    // A peer message's first parameter is its header, which PeerFormat writes in front of the array.
    private readonly int _headers;

    // Indexed by field number. A number without a property is null here, and nil on the network.
    private readonly Field?[] _fields;

    /// <summary>Derives the format of a record.</summary>
    /// <exception cref="NotSupportedException">A property has no number, a number that is taken, or a type without a format.
    /// </exception>
    public RecordFormat(Type type)
    {
        // A record that hides its constructor offers users one without parameters instead.
        var offered = type.GetConstructors().Single();
        var hidden = type.GetConstructors(AnyInstance).Where(static constructor => constructor.IsAssembly);
        _constructor = offered.GetParameters() is [] ? hidden.SingleOrDefault(offered) : offered;
        _headers = type.IsAssignableTo(typeof(IPeerMessage)) ? 1 : 0;
        var parameters = _constructor.GetParameters();
        _required = parameters.Length - _headers;

        var nullability = new NullabilityInfoContext();
        var fields = new Dictionary<int, Field>();
        foreach (var property in type.GetProperties(AnyInstance).Where(static property => property.CanWrite))
        {
            var parameter = Array.Find(parameters, one => property.Name.Equals(one.Name, StringComparison.OrdinalIgnoreCase));
            if (NumberOf(property, parameter) is not { } number)
            {
                continue;
            }

            var isSigned = ((ICustomAttributeProvider?)parameter ?? property).IsDefined(typeof(SignedAttribute), inherit: false);
            var isOptional = nullability.Create(property).ReadState == NullabilityState.Nullable;
            var format = _headers == 1 && property.PropertyType == typeof(Configuration)
                ? ValueFormat.PeerConfiguration
                : ValueFormat.Of(property.PropertyType, isSigned);
            if (!fields.TryAdd(number, new Field(property, format, isOptional)))
            {
                throw new NotSupportedException(
                    $"{type.Name}.{property.Name} and {fields[number].Property.Name} are both field {number}; give the new "
                    + "property a [Key] that is free");
            }
        }

        var count = fields.Count == 0 ? 0 : fields.Keys.Max() + 1;
        _fields = [.. Enumerable.Range(0, count).Select(fields.GetValueOrDefault)];
    }

    /// <summary>Appends a message to what a writer already holds.</summary>
    public void Write(ref WireWriter writer, object message, int sizeHint)
    {
        var buffer = new ArrayBufferWriter<byte>(Math.Max(sizeHint, 128));
        var packer = new MessagePackWriter(buffer);
        Write(ref packer, message);
        packer.Flush();
        writer.Raw(buffer.WrittenSpan);
    }

    /// <summary>Reads a message. Its byte fields are slices of the input.</summary>
    /// <param name="reader">The input.</param>
    /// <param name="header">The header of a peer message; null for other messages.</param>
    /// <exception cref="MalformedMessageException">The data is malformed.</exception>
    public object Read(ref WireReader reader, PeerHeader? header)
    {
        var unpacker = new MessagePackReader(reader.Unread);
        try
        {
            var message = Read(ref unpacker, header);
            reader.Skip((int)unpacker.Consumed);
            return message;
        }
        catch (Exception cause) when (IsMalformedInput(cause))
        {
            throw new MalformedMessageException($"invalid {_constructor.DeclaringType!.Name}: {cause.Message}", cause);
        }
    }

    /// <summary>Reads only the first field of a message, which is a server ID.</summary>
    /// <exception cref="MalformedMessageException">The data is malformed.</exception>
    public static ServerId ReadFirstServer(ReadOnlyMemory<byte> fields)
    {
        var unpacker = new MessagePackReader(fields);
        try
        {
            return unpacker.ReadArrayHeader() > 0
                ? ValueFormat.ReadServer(ref unpacker)
                : throw new MalformedMessageException("the message has no fields");
        }
        catch (Exception cause) when (IsMalformedInput(cause))
        {
            throw new MalformedMessageException($"invalid first field: {cause.Message}", cause);
        }
    }

    public void Write(ref MessagePackWriter writer, object record)
    {
        writer.WriteArrayHeader(_fields.Length);
        foreach (var field in _fields)
        {
            if (field?.Property.GetValue(record) is { } value)
            {
                field.Format.Write(ref writer, value);
            }
            else if (field is null or { IsOptional: true })
            {
                writer.WriteNil();
            }
            else
            {
                throw new ArgumentException($"{record.GetType().Name}.{field.Property.Name} is null", nameof(record));
            }
        }
    }

    public object Read(ref MessagePackReader reader, PeerHeader? header)
    {
        var count = reader.ReadArrayHeader();
        if (count < _required)
        {
            throw new MalformedMessageException(
                $"{_constructor.DeclaringType!.Name} has {count} fields, but needs at least {_required}");
        }

        var arguments = new object?[_headers + _required];
        arguments.AsSpan(0, _headers).Fill(header);
        for (var number = 0; number < _required; number++)
        {
            arguments[_headers + number] = _fields[number]!.Read(ref reader);
        }

        var record = _constructor.Invoke(arguments);
        for (var number = _required; number < count; number++)
        {
            if (number < _fields.Length && _fields[number] is { } field)
            {
                field.Property.SetValue(record, field.Read(ref reader));
            }
            else
            {
                SkipField(ref reader);
            }
        }

        return record;
    }

    /// <summary>Skips a field without recursion, whichever version of MessagePack the application has chosen.</summary>
    private static void SkipField(ref MessagePackReader reader)
    {
        for (var values = 1L; values > 0; values--)
        {
            switch (reader.NextMessagePackType)
            {
                case MessagePackType.Array:
                    values += reader.ReadArrayHeader();
                    break;
                case MessagePackType.Map:
                    values += 2L * reader.ReadMapHeader();
                    break;
                default:
                    reader.Skip();
                    break;
            }
        }
    }

    // MessagePack has no single exception for bad input. A length of 2 GiB or more in a skipped field raises the last of these.
    private static bool IsMalformedInput(Exception cause) =>
        cause is MessagePackSerializationException or EndOfStreamException or OverflowException or ArgumentOutOfRangeException;

    /// <summary>Returns a property's field number; null if it is not sent as a field.</summary>
    private int? NumberOf(PropertyInfo property, ParameterInfo? parameter)
    {
        if (parameter is not null)
        {
            return parameter.Position < _headers ? null : parameter.Position - _headers;
        }

        if (property.IsDefined(typeof(IgnoreMemberAttribute)))
        {
            return null;
        }

        return property.GetCustomAttribute<KeyAttribute>()?.IntKey
            ?? throw new NotSupportedException(
                $"{property.ReflectedType!.Name}.{property.Name} would be lost on the network; give it the next free [Key], or "
                + "[IgnoreMember] if it is local");
    }

    private sealed record Field(PropertyInfo Property, ValueFormat Format, bool IsOptional)
    {
        public object? Read(ref MessagePackReader reader)
        {
            if (!reader.TryReadNil())
            {
                return Format.Read(ref reader);
            }

            return IsOptional
                ? null
                : throw new MalformedMessageException($"{Property.ReflectedType!.Name}.{Property.Name} is missing");
        }
    }
}
