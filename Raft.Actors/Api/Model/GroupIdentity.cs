using System.Globalization;
using System.IO.Hashing;
using System.Runtime.InteropServices;

namespace Raft.Messages;

/// <summary>The unique identity of a Raft group, which distinguishes it from other groups with the same name.</summary>
/// <param name="Value">
/// The 128-bit value. It is derived from the initial voters' journal identities.
/// </param>
/// <remarks>
/// The server that bootstraps the group creates the identity once. It is recorded in the first configuration, in every peer
/// message, and in journals, snapshots and exported files. Two groups with the same name start at the same index and term, so
/// only the identity tells their logs apart.
/// <para>The default value means none: the group has not been bootstrapped, or the server has not learned its identity
/// yet.</para>
/// </remarks>
public readonly record struct GroupIdentity(UInt128 Value)
{
    /// <summary>Whether this is the default value, which means that the group is unknown.</summary>
    public bool IsNone => Value == UInt128.Zero;

    /// <summary>
    /// Derives a new group's identity from its initial voters' journal identities. It is deterministic, so a server that
    /// crashes before its first entry is durable derives the same identity again.
    /// </summary>
    internal static GroupIdentity Of(Configuration initialConfiguration)
    {
        ArgumentNullException.ThrowIfNull(initialConfiguration);
        var journals = initialConfiguration.Servers.Select(static server => server.Journal.Value).ToArray();
        var firstJournal = journals.FirstOrDefault(static journal => journal != 0);
        return new GroupIdentity(new UInt128(firstJournal, XxHash3.HashToUInt64(MemoryMarshal.AsBytes(journals.AsSpan()))));
    }

    /// <summary>Parses an identity from the 32 hexadecimal digits that <see cref="ToString"/> returns.</summary>
    /// <param name="text">The string to parse.</param>
    /// <param name="identity">The parsed identity, or the default value on failure.</param>
    /// <returns><see langword="true"/> if the string is a hexadecimal number other than zero.</returns>
    public static bool TryParse(string? text, out GroupIdentity identity)
    {
        var isNumber = UInt128.TryParse(text, NumberStyles.AllowHexSpecifier, CultureInfo.InvariantCulture, out var value);
        identity = new GroupIdentity(value);
        return isNumber && !identity.IsNone;
    }

    /// <inheritdoc />
    public override string ToString() => IsNone ? "none" : Value.ToString("x32", CultureInfo.InvariantCulture);
}
