using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.Storage.Files;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Storage.Chunks;

/// <summary>Stores a server's snapshots as chunk files in a subdirectory.</summary>
internal sealed class ChunkFiles(IFileSystem fileSystem, string directory, string persistenceId) : ISnapshotFiles
{
    public const string Folder = "snapshots";

    private readonly string _folder = Path.Combine(directory, Folder);

    /// <summary>Returns whether a server's directory has the subdirectory for chunk files.</summary>
    public static bool ExistIn(IFileSystem fileSystem, string directory) =>
        fileSystem.DirectoryExists(Path.Combine(directory, Folder));

    /// <exception cref="MalformedMessageException">The chunk is damaged.</exception>
    public SnapshotChunk Read(long sequenceNr)
    {
        var reader = new WireReader(new ChunkFolder(fileSystem, _folder).Read(sequenceNr).Bytes);
        return (SnapshotChunk)MessageTable.ByType[typeof(SnapshotChunk)].Read(ref reader, new PayloadCodec([]));
    }

    /// <inheritdoc />
    public string SetUp(string pluginId, bool sharesThreads) => $$"""
        class = "{{PluginHocon.NameOf(typeof(ChunkStore))}}"
        {{(sharesThreads ? PluginHocon.SharedThreads("snapshot") : PluginHocon.DedicatedThread(pluginId))}}
        directory = {{HoconText.Quote(_folder)}}
        persistence-id = "{{SnapshotKeys.PersistenceIdOf(persistenceId)}}"
        """;

    /// <inheritdoc />
    public void Check() => AtomicFile.RefuseLink(_folder);

    /// <inheritdoc />
    public void PrepareForWriting()
    {
        fileSystem.CreateDirectory(_folder);
        fileSystem.SyncDirectory(directory);
        new ChunkFolder(fileSystem, _folder).DeleteTemporaryFiles();
    }

    public void Dispose()
    {
    }
}
