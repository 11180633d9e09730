using System.Buffers.Binary;
using Raft.Actors.Protocol.Primitives;

namespace Raft.Locks.Messages;

/// <summary>
/// The changes that a <see cref="Coordinator"/> publishes to watches. They only wake their readers, which also read the
/// resource now and then, so a server may lose them.
/// </summary>
internal static class LockChanges
{
    private const byte HoldersKind = 1;
    private const byte ClaimKind = 2;

    /// <summary>The key that changes with a resource's holders or their values.</summary>
    public static byte[] KeyOfHolders(string name)
    {
        var writer = new WireWriter(0);
        writer.Byte(HoldersKind);
        writer.Text(name);
        return writer.ToArray();
    }

    /// <summary>The key that changes when a queued claim is granted. No such key is a prefix of another.</summary>
    public static byte[] KeyOf(string name, LockClaim claim)
    {
        var writer = new WireWriter(0);
        writer.Byte(ClaimKind);
        writer.Text(name);
        writer.Text(claim.Owner);
        writer.Signed(claim.Ticket);
        return writer.ToArray();
    }

    public static KeyChange HoldersChanged(string name) => new(0, KeyOfHolders(name), ReadOnlyMemory<byte>.Empty);

    public static KeyChange Granted(string name, Holder holder)
    {
        var token = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(token, holder.Token);
        return new KeyChange(0, KeyOf(name, holder.Claim), token);
    }

    /// <summary>Returns the fencing token of a change from <see cref="Granted"/>.</summary>
    public static long TokenOf(KeyChange grant) => BinaryPrimitives.ReadInt64LittleEndian(grant.Value!.Value.Span);
}
