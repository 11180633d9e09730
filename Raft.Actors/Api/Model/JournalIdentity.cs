using System.Globalization;

namespace Raft.Messages;

/// <summary>The unique identity of a server's journal, which lets the group detect a server that has lost its disk.</summary>
/// <param name="Value">The randomly generated value.</param>
/// <remarks>
/// The identity is created with the journal and stored in its first event. A server that restarts with an empty disk has a
/// new identity, which shows that it has lost its votes and acknowledged entries. The configuration binds each voter to one
/// journal. The default value means that the journal is not known yet.
/// </remarks>
public readonly record struct JournalIdentity(ulong Value)
{
    /// <summary>Whether this is the default value, which means that the journal is unknown.</summary>
    public bool IsNone => Value == 0;

    /// <inheritdoc />
    public override string ToString() => IsNone ? "none" : Value.ToString("x16", CultureInfo.InvariantCulture);
}
