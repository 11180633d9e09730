using Raft.Backups;

namespace Raft.Tests.Backups;

/// <summary>Reports on the caller's thread, so that a test can act at an exact step of a backup or a restore.</summary>
internal sealed class ProgressCallback(Action<BackupProgress> report) : IProgress<BackupProgress>
{
    public void Report(BackupProgress value) => report(value);
}
