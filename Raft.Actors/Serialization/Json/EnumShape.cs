using System.Globalization;

namespace Raft.Actors.Serialization.Json;

/// <summary>
/// The values that an enum declares, or the bits of an enum with <see cref="FlagsAttribute"/>. Every enum can hold 0.
/// </summary>
internal sealed class EnumShape
{
    private readonly Type _type;
    private readonly bool _isFlags;
    private readonly HashSet<Int128> _declared;

    public EnumShape(Type type)
    {
        _type = type;
        _isFlags = type.IsDefined(typeof(FlagsAttribute), inherit: false);
        var values = Enum.GetValuesAsUnderlyingType(type).Cast<object>();
        _declared = [.. values.SelectMany(value => PartsOf((Int128)Convert.ToDecimal(value, CultureInfo.InvariantCulture)))];
    }

    public IEnumerable<JsonMember> Members => _declared.Select(MemberOf);

    public bool Contains(Int128 part) => _declared.Contains(part);

    public JsonMember MemberOf(Int128 part) => new(_type, part.ToString(CultureInfo.InvariantCulture));

    /// <summary>Returns the members that a value consists of.</summary>
    public IEnumerable<Int128> PartsOf(Int128 value)
    {
        while (value != 0)
        {
            var part = _isFlags ? value & -value : value;
            yield return part;
            value ^= part;
        }
    }
}
