using Raft.Actors.Common.Dispatch;

namespace Raft.Actors.Transport.Classic.FastPath;

/// <summary>
/// Caches the actor references for the paths in one connection's frames. Not thread-safe. The cache is cleared when it
/// reaches its size limit, so a peer that keeps sending new paths cannot exhaust memory.
/// </summary>
/// <param name="resolve">Resolves a path to an actor.</param>
/// <param name="groups">
/// Returns the number of groups in the process. Each group has a few actors that other processes address.
/// </param>
internal sealed class ActorCache(Func<string, IActorRef> resolve, Func<int> groups)
{
    private const int BaseCapacity = 1000;
    private const int CapacityPerGroup = 4;

    private readonly Dictionary<byte[], IActorRef> _actors = new(BytesComparer.Instance);

    /// <summary>Returns the actor for a UTF-8 path.</summary>
    public IActorRef Find(ReadOnlySpan<byte> path)
    {
        var actors = _actors.GetAlternateLookup<ReadOnlySpan<byte>>();
        if (actors.TryGetValue(path, out var cached) && !ActorResolution.IsTerminated(cached))
        {
            return cached;
        }

        if (_actors.Count >= BaseCapacity + (CapacityPerGroup * groups()))
        {
            _actors.Clear();
        }

        return actors[path] = resolve(System.Text.Encoding.UTF8.GetString(path));
    }

    private sealed class BytesComparer : IEqualityComparer<byte[]>, IAlternateEqualityComparer<ReadOnlySpan<byte>, byte[]>
    {
        public static readonly BytesComparer Instance = new();

        public bool Equals(byte[]? x, byte[]? y) => x.AsSpan().SequenceEqual(y);

        public bool Equals(ReadOnlySpan<byte> alternate, byte[] other) => alternate.SequenceEqual(other);

        public int GetHashCode(byte[] obj) => GetHashCode(obj.AsSpan());

        public int GetHashCode(ReadOnlySpan<byte> alternate)
        {
            var hash = default(HashCode);
            hash.AddBytes(alternate);
            return hash.ToHashCode();
        }

        public byte[] Create(ReadOnlySpan<byte> alternate) => alternate.ToArray();
    }
}
