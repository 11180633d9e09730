using System.Security.Cryptography;

namespace Raft.Tests.Actors.StateMachine.Verifying;

/// <summary>Hashes canonical snapshots as a replica does.</summary>
internal static class CanonicalHash
{
    /// <summary>Returns the format and the hash, and disposes the snapshot.</summary>
    public static string Of(IStateMachineSnapshot snapshot)
    {
        using var canonical = Assert.IsAssignableFrom<ICanonicalSnapshot>(snapshot);
        return $"{canonical.Format} {Of(canonical.CanonicalBlocks())}";
    }

    public static string Of(IEnumerable<ReadOnlyMemory<byte>> blocks)
    {
        using var hash = IncrementalHash.CreateHash(HashAlgorithmName.SHA256);
        foreach (var block in blocks)
        {
            hash.AppendData(block.Span);
        }

        return Convert.ToHexStringLower(hash.GetHashAndReset(), 0, 8);
    }

    /// <summary>Completes a restore with a snapshot's blocks, and disposes both.</summary>
    public static void Restore(IStateMachineSnapshot snapshot, IStateMachineRestore restore)
    {
        using (snapshot)
        using (restore)
        {
            foreach (var block in snapshot.Blocks())
            {
                restore.Add(block);
            }

            restore.Complete();
        }
    }
}
