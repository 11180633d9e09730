namespace Raft.Messages;

/// <summary>A server's free disk space, and how much of it is withheld from new writes.</summary>
/// <param name="FreeBytes">The free space, in bytes.</param>
/// <param name="ReserveBytes">The configured reserve plus the room for the server's next snapshot, in bytes.</param>
internal sealed record DiskSpace(long FreeBytes, long ReserveBytes)
{
    public bool IsLow => FreeBytes < ReserveBytes;
}
