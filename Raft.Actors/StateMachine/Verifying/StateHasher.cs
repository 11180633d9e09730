using System.IO.Hashing;
using System.Text;

namespace Raft.Actors.StateMachine.Verifying;

/// <summary>Hashes the client sessions and a canonical snapshot, a block at a time.</summary>
/// <remarks>The hash must find bugs and bad disks, not forgeries, so it need not be cryptographic.</remarks>
/// <param name="sessions">The canonical bytes of the session table.</param>
/// <param name="snapshot">The snapshot; the caller disposes it.</param>
internal sealed class StateHasher(byte[] sessions, ICanonicalSnapshot snapshot)
{
    // Change this value whenever the library's own part of the hash changes, so that hashes from incompatible releases are
    // not compared.
    private const string LibraryFormat = "xxh128/1 ";

    /// <summary>The hash; null until <see cref="Steps"/> has ended.</summary>
    public StateHash? Hash { get; private set; }

    /// <summary>Hashes a snapshot in one step, and returns the hash as text.</summary>
    public static string HashOf(ICanonicalSnapshot snapshot)
    {
        var hasher = new StateHasher([], snapshot);
        _ = hasher.Steps().Sum();
        return $"{hasher.Hash!.Value.Value:x32}";
    }

    /// <summary>Computes the hash lazily, one block per step, and yields the size of each block in bytes.</summary>
    public IEnumerable<long> Steps()
    {
        var hash = new XxHash128();
        var format = Capabilities.Hash(Encoding.UTF8.GetBytes(LibraryFormat + snapshot.Format));
        hash.Append(sessions);
        foreach (var block in snapshot.CanonicalBlocks())
        {
            hash.Append(block.Span);
            yield return block.Length;
        }

        Hash = new StateHash(format, hash.GetCurrentHashAsUInt128());
    }
}
