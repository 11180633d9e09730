namespace Raft.Actors.Storage;

/// <summary>Notifies a server's supervisor that another process could open its journal.</summary>
/// <param name="Reason">What happened, for the log and the status.</param>
/// <param name="IsPermanent">Whether another process has opened it, so that this one must never use it again.</param>
internal sealed record JournalLockLost(string Reason, bool IsPermanent) : INoSerializationVerificationNeeded;
