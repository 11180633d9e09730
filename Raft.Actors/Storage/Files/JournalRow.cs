namespace Raft.Actors.Storage.Files;

/// <summary>A row of the journal as it is stored.</summary>
/// <param name="SequenceNr">Akka.Persistence's number of the event.</param>
/// <param name="Serializer">The number of the Akka serializer that wrote it; null if the row does not say.</param>
/// <param name="Manifest">The kind of event that it claims to be.</param>
/// <param name="Bytes">The event.</param>
/// <param name="Writer">Which life of the actor wrote it.</param>
internal sealed record JournalRow(
    long SequenceNr, int? Serializer, string Manifest, ReadOnlyMemory<byte> Bytes, string Writer = "")
{
    /// <summary>Whether another row is the same, byte by byte.</summary>
    public bool IsSameAs(JournalRow other) =>
        (SequenceNr, Serializer, Manifest, Writer) == (other.SequenceNr, other.Serializer, other.Manifest, other.Writer)
        && Bytes.Span.SequenceEqual(other.Bytes.Span);
}
