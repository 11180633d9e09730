namespace Raft.Actors.Remoting.Shortcut;

/// <summary>
/// Which actors the paths in a connection's frames mean. For one thread at a time. It holds so many; a stranger who names ever
/// new ones empties it.
/// </summary>
/// <param name="resolve">Finds the actor of a path.</param>
/// <param name="groups">How many groups the process has. Each has some actors that another process talks to.</param>
internal sealed class ActorCache(Func<string, IActorRef> resolve, Func<int> groups)
{
    private const int Least = 1000;
    private const int PerGroup = 4;

    private readonly Dictionary<byte[], IActorRef> _actors = new(BytesComparer.Instance);

    /// <summary>The actor of a path, as UTF-8.</summary>
    public IActorRef Find(ReadOnlySpan<byte> path)
    {
        var actors = _actors.GetAlternateLookup<ReadOnlySpan<byte>>();
        if (actors.TryGetValue(path, out var known) && !IsGone(known))
        {
            return known;
        }

        if (_actors.Count >= Least + (PerGroup * groups()))
        {
            _actors.Clear();
        }

        return actors[path] = resolve(System.Text.Encoding.UTF8.GetString(path));
    }

    // A path without a number may mean another actor later, of a group that was stopped and started again.
    private static bool IsGone(IActorRef actor) =>
#pragma warning disable CS0618 // Nobody can watch from here, and the answer may be late: then the message is a dead letter.
        actor is IInternalActorRef { IsLocal: true, IsTerminated: true };
#pragma warning restore CS0618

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
