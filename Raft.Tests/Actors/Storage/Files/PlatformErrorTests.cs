using Raft.Actors.Storage.Files;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Storage.Files;

/// <summary>Tests the errors of Windows and of network shares that are no failure of the disk.</summary>
public sealed class PlatformErrorTests
{
    [Theory]
    [InlineData(5, 3, true)]
    [InlineData(32, 3, true)]
    [InlineData(32, 4, false)]
    [InlineData(112, 1, false)]
    public void Change_is_repeated_only_for_an_open_handle_and_only_for_a_while(int win32Error, int failures, bool succeeds)
    {
        var failure = Record.Exception(() => OpenHandles.Retry(Change, maxRetries: 3, pause: static () => { }));

        Assert.Equal(succeeds, failure is null);

        void Change()
        {
            if (failures-- > 0)
            {
                throw new IOException("refused", unchecked((int)0x80070000) | win32Error);
            }
        }
    }

    [LinuxFact("it uses /proc")]
    public void Directory_without_fsync_is_accepted_for_a_backup_but_not_for_a_journal()
    {
        // procfs responds with EINVAL, as some shares do.
        Assert.Throws<IOException>(static () => DurableDirectory.Sync("/proc"));
        DurableDirectory.SyncIfSupported("/proc");
        Assert.Throws<IOException>(static () => DurableDirectory.SyncIfSupported("/proc/missing"));
    }
}
