using Raft.Actors.Protocol.Primitives;

namespace Raft.Locks.Messages;

/// <summary>
/// The changes that a <see cref="Coordinator"/> publishes to watches. They only wake their readers, which also ask the
/// group now and then, so a server may lose them.
/// </summary>
internal static class LockChanges
{
    private const byte HoldersKind = 1;
    private const byte GrantsKind = 2;

    /// <summary>The key that changes with a resource's holders or their values.</summary>
    public static byte[] KeyOfHolders(string name)
    {
        var writer = new WireWriter(0);
        writer.Byte(HoldersKind);
        writer.Text(name);
        return writer.ToArray();
    }

    /// <summary>The key that changes when an owner's queued claim is granted, or departs. No key is another's prefix.</summary>
    public static byte[] KeyOfGrants(string owner)
    {
        var writer = new WireWriter(0);
        writer.Byte(GrantsKind);
        writer.Text(owner);
        return writer.ToArray();
    }

    public static KeyChange HoldersChanged(string name) => new(0, KeyOfHolders(name), ReadOnlyMemory<byte>.Empty);

    /// <summary>Wakes the owner's other open requests, which then make its claim present again.</summary>
    public static KeyChange Departed(LockClaim claim) => new(0, KeyOfGrants(claim.Owner), ReadOnlyMemory<byte>.Empty);

    public static KeyChange Granted(string name, Holder holder)
    {
        var writer = new WireWriter(0);
        writer.Text(name);
        writer.Signed(holder.Claim.Ticket);
        writer.Signed(holder.Token);
        return new KeyChange(0, KeyOfGrants(holder.Claim.Owner), writer.ToArray());
    }

    /// <summary>Decodes a change from <see cref="Granted"/>.</summary>
    public static (string Name, long Ticket, long Token) ReadGrant(KeyChange grant)
    {
        var reader = new WireReader(grant.Value!.Value);
        return (reader.Text(), reader.Signed(), reader.Signed());
    }
}
