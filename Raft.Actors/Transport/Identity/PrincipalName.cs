using System.Text;

namespace Raft.Actors.Transport.Identity;

/// <summary>The name of a server or client of a group, taken from a certificate or from configuration.</summary>
internal sealed record PrincipalName(string Group, string Name)
{
    private readonly byte[] _group = Encoding.Latin1.GetBytes(Group);
    private readonly byte[] _name = Encoding.Latin1.GetBytes(Name);

    /// <summary>
    /// Returns whether the group and name in a message match this identity. A server of <c>stock</c> also matches its
    /// partitions, such as <c>stock.p7</c>.
    /// </summary>
    public bool Matches(ReadOnlySpan<byte> group, ReadOnlySpan<byte> name) =>
        group.StartsWith(_group) && (group.Length == _group.Length || IsPartitionSuffix(group[_group.Length..])) && Matches(name);

    /// <summary>Returns whether the name in a message matches this identity, regardless of group.</summary>
    public bool Matches(ReadOnlySpan<byte> name) => name.SequenceEqual(_name);

    /// <inheritdoc />
    public bool Equals(PrincipalName? other) => other is not null && Group == other.Group && Name == other.Name;

    /// <inheritdoc />
    public override int GetHashCode() => HashCode.Combine(Group, Name);

    /// <inheritdoc />
    public override string ToString() => $"'{Name}' of group '{Group}'";

    // Partitions are created at run time, so a certificate cannot list them.
    private static bool IsPartitionSuffix(ReadOnlySpan<byte> suffix) =>
        suffix.Length > 2 && suffix.StartsWith(".p"u8) && !suffix[2..].ContainsAnyExceptInRange((byte)'0', (byte)'9');
}
