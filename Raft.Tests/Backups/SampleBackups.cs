using Raft.Actors.StateMachine.Verifying;

namespace Raft.Tests.Backups;

internal static class SampleBackups
{
    /// <summary>Returns a valid backup of one group with one block.</summary>
    public static byte[] Of(byte[] block, string group = "one", string stateMachine = "Notebook") =>
    [
        .. new QuarantineBackup(group, new GroupIdentity(7), stateMachine, 10, 0, DateTimeOffset.UnixEpoch).Write([block])
            .SelectMany(static bytes => bytes.ToArray()),
    ];
}
