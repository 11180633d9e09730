namespace Raft.Actors.Storage.Files;

/// <summary>A journal event in its stored, serialized form.</summary>
/// <param name="SequenceNr">The event's Akka.Persistence sequence number.</param>
/// <param name="Serializer">The Akka serializer id, or null if the row has none.</param>
/// <param name="Manifest">The serializer's manifest, which identifies the event type.</param>
/// <param name="Bytes">The serialized event.</param>
/// <param name="Writer">The writer GUID of the actor incarnation that persisted the event.</param>
internal sealed record JournalRow(
    long SequenceNr, int? Serializer, string Manifest, ReadOnlyMemory<byte> Bytes, string Writer = "")
{
}
