using System.Text;
using Akka.Serialization;

namespace Raft.Tests.Actors.Storage;

/// <summary>An event with its own serializer, like the library's journal events.</summary>
internal sealed record Note(string Text);

/// <summary>Serializes <see cref="Note"/> events. Tests check that the journal stores its ID and manifest.</summary>
internal sealed class NoteSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    public const int Id = 4711;

    public override int Identifier => Id;

    public override string Manifest(object o) => "note";

    public override byte[] ToBinary(object obj) => Encoding.UTF8.GetBytes(((Note)obj).Text);

    public override object FromBinary(byte[] bytes, string manifest) =>
        manifest == "note"
            ? new Note(Encoding.UTF8.GetString(bytes))
            : throw new ArgumentException($"Unknown manifest {manifest}", nameof(manifest));
}
