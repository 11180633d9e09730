using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace Raft.Actors.Api.Json;

/// <summary>A property of a record, or a member of an enum.</summary>
/// <param name="Owner">The record or the enum.</param>
/// <param name="Name">The property's name in JSON, or the member's number.</param>
internal readonly record struct JsonMember(Type Owner, string Name)
{
    /// <summary>Describes a member that is used although this release lacks it, with the remedy.</summary>
    public string DescribeUnknown() => Owner.IsEnum
        ? $"the enum '{Owner.Name}' has no member with the value {Name} in this release; run a release that declares it"
        : $"the property '{Owner.Name}.{Name}' holds data, but this release lacks it and would lose that data; run a release "
            + $"that has the property. If it was renamed, give it [PayloadName(\"{Name}\")]; if it was removed on purpose, "
            + $"give the type [RemovedProperty(\"{Name}\")]";
}

/// <summary>
/// Finds the properties and enum members that a JSON value uses. A property is used unless it has its default value
/// (<see cref="JsonDefaults"/>). The JSON must be well-formed, but may come from any release.
/// </summary>
internal ref struct JsonUsage
{
    private const int MaxStackNameLength = 128;

    private readonly ReadOnlySpan<byte> _json;
    private readonly bool _includesKnown;
    private readonly bool _includesEnums;
    private Utf8JsonReader _reader;
    private HashSet<JsonMember>? _found;
    private bool _hasFoundUnknown;

    private JsonUsage(ReadOnlySpan<byte> json, bool includesKnown, bool includesEnums)
    {
        _json = json;
        _includesKnown = includesKnown;
        _includesEnums = includesEnums;
        _reader = new Utf8JsonReader(json);
    }

    /// <summary>Returns the used members that this release has, and the first one that it lacks.</summary>
    public static IEnumerable<JsonMember> FindAll(ReadOnlySpan<byte> json, JsonShape shape) =>
        new JsonUsage(json, includesKnown: true, includesEnums: true).Scan(shape) ?? [];

    /// <summary>Returns the first used property or enum member that this release lacks, or null.</summary>
    public static JsonMember? FindUnknown(ReadOnlySpan<byte> json, JsonShape shape) =>
        new JsonUsage(json, includesKnown: false, includesEnums: true).Scan(shape)?.Single();

    /// <summary>
    /// Returns the first property whose data this release would lose by reading and rewriting the value, or null. An unknown
    /// enum member is kept as a number.
    /// </summary>
    public static JsonMember? FindLost(ReadOnlySpan<byte> json, JsonShape shape) =>
        new JsonUsage(json, includesKnown: false, includesEnums: false).Scan(shape)?.Single();

    private HashSet<JsonMember>? Scan(JsonShape shape)
    {
        _reader.Read();
        ScanValue(shape);
        return _found;
    }

    private void ScanValue(JsonShape shape)
    {
        switch (_reader.TokenType)
        {
            case JsonTokenType.StartObject when JsonEnvelope.IsAtStartOf(_json[(int)_reader.TokenStartIndex..]):
                ScanEnvelope(shape);
                break;
            case JsonTokenType.StartArray when shape.Entries is { } entries:
                ScanValue(entries);
                break;
            case JsonTokenType.StartObject when shape.Kind == JsonShapeKind.Record:
                ScanRecord(shape);
                break;
            case JsonTokenType.StartObject when shape.Kind == JsonShapeKind.Dictionary:
            case JsonTokenType.StartArray:
                while (_reader.Read() && _reader.TokenType is not (JsonTokenType.EndObject or JsonTokenType.EndArray))
                {
                    ScanValue(_reader.TokenType == JsonTokenType.PropertyName ? shape.Key : shape.Element);
                }

                break;
            case JsonTokenType.StartObject:
                _reader.Skip();
                break;
            case JsonTokenType.Number or JsonTokenType.PropertyName when _includesEnums && shape.Enum is { } members:
                ScanEnum(members);
                break;
        }
    }

    private void ScanEnvelope(JsonShape shape)
    {
        while (_reader.Read() && _reader.TokenType == JsonTokenType.PropertyName)
        {
            var isValue = _reader.ValueTextEquals(JsonEnvelope.Value);
            _reader.Read();
            ScanValue(isValue ? shape : JsonShape.Opaque);
        }
    }

    private void ScanRecord(JsonShape shape)
    {
        Dictionary<string, JsonElement>? defaults = null;
        while (_reader.Read() && _reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = ReadName(shape, out var property);
            _reader.Read();
            if (name == JsonContract.Discriminator && _reader.TokenType is JsonTokenType.String or JsonTokenType.Number)
            {
                var isText = _reader.TokenType == JsonTokenType.String;
                var discriminator = isText ? _reader.GetString()! : Encoding.UTF8.GetString(_reader.ValueSpan);
                if (shape.Derived.TryGetValue(discriminator, out var derived))
                {
                    shape = derived;
                    continue;
                }
            }

            if (name == JsonDefaults.PropertyName && _reader.TokenType == JsonTokenType.StartObject)
            {
                defaults = JsonSerializer.Deserialize<Dictionary<string, JsonElement>>(ref _reader);
                continue;
            }

            if (name == MissingProperties.Nulls)
            {
                _reader.Skip();
                continue;
            }

            ScanProperty(shape, name, property, defaults);
        }
    }

    private void ScanProperty(JsonShape owner, string name, JsonShape? shape, Dictionary<string, JsonElement>? defaults)
    {
        var isUsed = defaults is not null && defaults.TryGetValue(name, out var stated) ? !IsAt(stated) : !IsAtImplicitDefault();
        var isTolerated = shape is null && (owner.KeepsUnknownProperties || owner.RemovedProperties.Contains(name));
        if (isUsed && !isTolerated && !owner.IsPair)
        {
            Add(new JsonMember(owner.Type, name), isKnown: shape is not null);
        }

        // A release that lacks an unused property needs nothing that its default contains.
        ScanValue(shape is null || (_includesKnown && !isUsed) ? JsonShape.Opaque : shape);
    }

    private readonly bool IsAt(JsonElement value)
    {
        var ahead = _reader;
        ahead.Skip();
        return _json[(int)_reader.TokenStartIndex..(int)ahead.BytesConsumed].SequenceEqual(JsonMarshal.GetRawUtf8Value(value));
    }

    private readonly bool IsAtImplicitDefault()
    {
        // An empty object or array ends with the byte after its start.
        var isContainer = _reader.TokenType is JsonTokenType.StartObject or JsonTokenType.StartArray;
        var end = Math.Min(_json.Length, (int)_reader.BytesConsumed + (isContainer ? 1 : 0));
        return JsonDefaults.IsImplicitDefault(_json[(int)_reader.TokenStartIndex..end]);
    }

    private void ScanEnum(EnumShape members)
    {
        if (Int128.TryParse(_reader.ValueSpan, CultureInfo.InvariantCulture, out var value))
        {
            foreach (var part in members.PartsOf(value))
            {
                Add(members.MemberOf(part), members.Contains(part));
            }
        }
    }

    /// <summary>Returns the current property's name, without allocating if the record has that property.</summary>
    private readonly string ReadName(JsonShape owner, out JsonShape? property)
    {
        var length = _reader.ValueSpan.Length;
        var buffer = length <= MaxStackNameLength ? stackalloc char[length] : new char[length];
        ReadOnlySpan<char> name = buffer[.._reader.CopyString(buffer)];
        var properties = owner.Properties.GetAlternateLookup<ReadOnlySpan<char>>();
        return properties.TryGetValue(name, out var known, out property) ? known : name.ToString();
    }

    private void Add(JsonMember member, bool isKnown)
    {
        if (isKnown ? _includesKnown : !_hasFoundUnknown)
        {
            _hasFoundUnknown |= !isKnown;
            _found ??= [];
            _found.Add(member);
        }
    }
}
