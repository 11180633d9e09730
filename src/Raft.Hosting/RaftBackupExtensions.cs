using Raft.Backups;

namespace Raft.Hosting;

/// <summary>Gets the clients for backups and for the log archive from a <see cref="RaftRuntime"/>.</summary>
public static class RaftBackupExtensions
{
    extension(RaftRuntime runtime)
    {
        /// <summary>Backs up and restores all groups of the builder.</summary>
        public BackupClient Backups => runtime.BackupClient;

        /// <summary>Restores any moment from the log archive. Its methods throw unless <c>raft.backup.url</c> is set.</summary>
        public ArchiveClient Archive => runtime.ArchiveClient;
    }
}
