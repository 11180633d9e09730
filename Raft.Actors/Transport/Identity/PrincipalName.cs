using System.Text;

namespace Raft.Actors.Transport.Identity;

/// <summary>The name of a server or client of a group, taken from a certificate or from configuration.</summary>
internal sealed record PrincipalName(string Group, string Name)
{
    private readonly byte[] _group = Encoding.Latin1.GetBytes(Group);
    private readonly byte[] _name = Encoding.Latin1.GetBytes(Name);

    /// <summary>Returns whether the group and name in a message match this identity.</summary>
    public bool Matches(ReadOnlySpan<byte> group, ReadOnlySpan<byte> name) => group.SequenceEqual(_group) && Matches(name);

    /// <summary>Returns whether the name in a message matches this identity, regardless of group.</summary>
    public bool Matches(ReadOnlySpan<byte> name) => name.SequenceEqual(_name);

    /// <inheritdoc />
    public bool Equals(PrincipalName? other) => other is not null && Group == other.Group && Name == other.Name;

    /// <inheritdoc />
    public override int GetHashCode() => HashCode.Combine(Group, Name);

    /// <inheritdoc />
    public override string ToString() => $"'{Name}' of group '{Group}'";
}
