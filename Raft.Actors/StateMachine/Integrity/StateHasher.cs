using System.Buffers.Binary;
using System.Security.Cryptography;
using System.Text;

namespace Raft.Actors.StateMachine.Integrity;

/// <summary>Hashes the client sessions and a canonical snapshot, a block at a time.</summary>
/// <param name="sessions">The canonical bytes of the session table.</param>
/// <param name="snapshot">The snapshot; the caller disposes it.</param>
internal sealed class StateHasher(byte[] sessions, ICanonicalSnapshot snapshot)
{
    // Change this value whenever the library's own part of the hash changes, so that hashes from incompatible releases are
    // not compared.
    private const string LibraryFormat = "sha256/1 ";

    /// <summary>The hash; null until <see cref="Steps"/> has ended.</summary>
    public StateHash? Hash { get; private set; }

    /// <summary>Computes the hash lazily, one block per step, and yields the size of each block in bytes.</summary>
    public IEnumerable<long> Steps()
    {
        using var sha256 = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        var format = Capabilities.Hash(Encoding.UTF8.GetBytes(LibraryFormat + snapshot.Format));
        sha256.AppendData(sessions);
        foreach (var block in snapshot.CanonicalBlocks())
        {
            sha256.AppendData(block.Span);
            yield return block.Length;
        }

        Hash = new StateHash(format, BinaryPrimitives.ReadUInt128BigEndian(sha256.GetHashAndReset()));
    }
}
