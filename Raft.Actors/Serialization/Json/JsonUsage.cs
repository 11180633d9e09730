using System.Globalization;
using System.Runtime.InteropServices;
using System.Text;
using System.Text.Json;

namespace Raft.Actors.Serialization.Json;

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

    public override string ToString() => $"{Owner.Name}.{Name}";
}

/// <summary>
/// Finds the properties and enum members that a JSON value uses. A property is used unless it has its default value
/// (<see cref="JsonDefaults"/>). The JSON must be well-formed, but may come from any release.
/// </summary>
internal ref struct JsonUsage
{
    private const int MaxStackNameLength = 128;

    private readonly ReadOnlySpan<byte> _json;
    private readonly Goal _goal;
    private Utf8JsonReader _reader;
    private HashSet<JsonMember>? _found;
    private bool _hasFoundUnknown;
    private bool _mayHaveUnknownName;

    // The innermost property that is being scanned, and the one that held the first unknown member.
    private JsonMember? _property;
    private JsonMember? _propertyOfUnknown;

    private JsonUsage(ReadOnlySpan<byte> json, Goal goal)
    {
        _json = json;
        _goal = goal;
        _reader = new Utf8JsonReader(json);
    }

    private enum Goal
    {
        All,
        Unknown,
        Lost,
        Unreadable,
    }

    /// <summary>Returns the used members that this release has, and the first one that it lacks.</summary>
    public static IEnumerable<JsonMember> FindAll(ReadOnlySpan<byte> json, JsonShape shape) =>
        new JsonUsage(json, Goal.All).Scan(shape) ?? [];

    /// <summary>Returns the first used property or enum member that this release lacks, or null.</summary>
    public static JsonMember? FindUnknown(ReadOnlySpan<byte> json, JsonShape shape) =>
        new JsonUsage(json, Goal.Unknown).Scan(shape)?.Single();

    /// <summary>
    /// Returns the first property whose data this release would lose by reading and rewriting the value, or null. An unknown
    /// enum member is kept as a number.
    /// </summary>
    public static JsonMember? FindLost(ReadOnlySpan<byte> json, JsonShape shape) => FindLost(json, shape, out _);

    /// <summary>Also reports whether the value may have any property that this release lacks, even an unused one.</summary>
    public static JsonMember? FindLost(ReadOnlySpan<byte> json, JsonShape shape, out bool mayHaveUnknownName)
    {
        var usage = new JsonUsage(json, Goal.Lost);
        var lost = usage.Scan(shape)?.Single();
        mayHaveUnknownName = usage._mayHaveUnknownName;
        return lost;
    }

    /// <summary>Describes the first enum member or derived type that this release lacks, or returns null.</summary>
    public static string? FindUnreadable(ReadOnlySpan<byte> json, JsonShape shape)
    {
        if (!shape.HasEnum && json.IndexOf("\"$type\""u8) < 0)
        {
            return null;
        }

        var usage = new JsonUsage(json, Goal.Unreadable);
        if (usage.Scan(shape)?.Single() is not { } unknown)
        {
            return null;
        }

        var holder = usage._propertyOfUnknown is { } property ? $"'{property}'" : "it";
        return unknown.Owner.IsEnum
            ? $"{holder} holds the value {unknown.Name}, which is not a member of the enum '{unknown.Owner.Name}'"
            : $"{holder} holds an unknown type that derives from '{unknown.Owner.Name}'";
    }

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
            case JsonTokenType.StartObject or JsonTokenType.StartArray when shape.Kind == JsonShapeKind.Opaque:
                _reader.Skip();
                break;
            case JsonTokenType.StartArray when shape.Entries is { } entries:
                ScanValue(entries);
                break;
            case JsonTokenType.StartArray:
                ScanItems(shape);
                break;
            case JsonTokenType.StartObject:
                ScanObject(ReadDerivedType(shape) ?? shape);
                break;
            case JsonTokenType.Number or JsonTokenType.PropertyName when _goal != Goal.Lost && shape.Enum is { } members:
                ScanEnum(members);
                break;
        }
    }

    /// <summary>Consumes the discriminator at the start of an object, if it names a known type.</summary>
    private JsonShape? ReadDerivedType(JsonShape shape)
    {
        if (shape.Derived.Count == 0)
        {
            return null;
        }

        var ahead = _reader;
        if (!ahead.Read() || ahead.TokenType != JsonTokenType.PropertyName || !ahead.ValueTextEquals(JsonContract.Discriminator)
            || !ahead.Read() || ahead.TokenType is not (JsonTokenType.String or JsonTokenType.Number))
        {
            return null;
        }

        var name = ahead.TokenType == JsonTokenType.String ? ahead.GetString()! : Encoding.UTF8.GetString(ahead.ValueSpan);
        if (shape.Derived.TryGetValue(name, out var derived))
        {
            _reader = ahead;
        }

        return derived;
    }

    private void ScanObject(JsonShape shape)
    {
        switch (shape.Kind)
        {
            case JsonShapeKind.Record:
                ScanRecord(shape);
                break;
            case JsonShapeKind.Dictionary:
                ScanItems(shape);
                break;
            default:
                _reader.Skip();
                break;
        }
    }

    private void ScanItems(JsonShape shape)
    {
        while (_reader.Read() && _reader.TokenType is not (JsonTokenType.EndObject or JsonTokenType.EndArray))
        {
            ScanValue(_reader.TokenType == JsonTokenType.PropertyName ? shape.Key : shape.Element);
        }
    }

    private void ScanRecord(JsonShape shape)
    {
        Dictionary<string, JsonElement>? defaults = null;
        while (_reader.Read() && _reader.TokenType == JsonTokenType.PropertyName)
        {
            var name = ReadName(shape, out var property);
            _reader.Read();
            if (name == JsonDefaults.PropertyName && _reader.TokenType == JsonTokenType.StartObject)
            {
                defaults = JsonSerializer.Deserialize<Dictionary<string, JsonElement>>(ref _reader);
                continue;
            }

            if (name == MissingProperties.Nulls)
            {
                _mayHaveUnknownName = true;
                _reader.Skip();
                continue;
            }

            _mayHaveUnknownName |= property is null && !shape.RemovedProperties.Contains(name);
            ScanProperty(shape, name, property, defaults);
        }
    }

    private void ScanProperty(JsonShape owner, string name, JsonShape? shape, Dictionary<string, JsonElement>? defaults)
    {
        var isUsed = defaults is not null && defaults.TryGetValue(name, out var stated) ? !IsAt(stated) : !IsAtImplicitDefault();
        var isTolerated = shape is null && (owner.KeepsUnknownProperties || owner.RemovedProperties.Contains(name));
        var isSought = _goal == Goal.Unreadable ? name == JsonContract.Discriminator : isUsed;
        if (isSought && !isTolerated && !owner.IsPair)
        {
            Add(new JsonMember(owner.Type, name), isKnown: shape is not null);
        }

        var outer = _property;
        _property = owner.IsPair ? outer : new JsonMember(owner.Type, name);

        // A release that lacks an unused property needs nothing that its default contains.
        ScanValue(shape is null || (_goal == Goal.All && !isUsed) ? JsonShape.Opaque : shape);
        _property = outer;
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
        if (isKnown ? _goal == Goal.All : !_hasFoundUnknown)
        {
            _hasFoundUnknown |= !isKnown;
            _propertyOfUnknown = isKnown ? _propertyOfUnknown : _property;
            _found ??= [];
            _found.Add(member);
        }
    }
}
