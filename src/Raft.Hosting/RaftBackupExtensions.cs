using Raft.Backups;
using Raft.Hosting;

// Without a namespace, so that these members need no using directive, as when they belonged to their types.
#pragma warning disable CA1050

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
