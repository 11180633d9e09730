namespace Raft.Actors.Protocol;

/// <summary>Marks the bytes of a query that only an operator may send.</summary>
internal static class OperatorQuery
{
    /// <summary>The start of such a query. It is not valid UTF-8, so no text in an application's query contains it.</summary>
    public static readonly byte[] Signature = [0xE3, .. "raft-data-query"u8];

    /// <summary>
    /// Returns whether a serialized request may hold one. It parses nothing, so it cannot be misled into disagreeing with the
    /// state machine.
    /// </summary>
    public static bool MayBeIn(ReadOnlySpan<byte> request) => request.IndexOf(Signature) >= 0;
}
