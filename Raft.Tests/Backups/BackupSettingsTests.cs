using Raft.Backups;
using Raft.Hosting;
using Raft.Tests.Backups.Stores;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Backups;

[Trait("Category", LongTest.Category)]
public sealed class BackupSettingsTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    [Theory]
    [InlineData("directory = backups", "raft.backup.directory is not a known setting")]
    [InlineData("archive-log = off", "raft.backup.archive-log")]
    [InlineData("encryption-key { first = abc }", "raft.backup.encryption-key")]
    [InlineData("encryption-key = [abc]", "raft.backup.encryption-key")]
    [InlineData("keep = 0", "raft.backup.keep")]
    [InlineData("interval = 10ms", "raft.backup.interval")]
    [InlineData("except-groups = colections", "raft.backup.except-groups")]
    [InlineData("except-groups = \"collections, locks\"", "raft.backup.except-groups")]
    public void Invalid_setting_is_refused_at_startup(string setting, string key) =>
        Assert.Contains(key, Assert.Throws<RaftConfigurationException>(() => Start(setting)).Message);

    [Fact]
    public async Task First_key_of_a_list_encrypts_backups()
    {
        await using var runtime = Start($"encryption-key = [\"{ObjectCodecTests.NewKey}\", \"{ObjectCodecTests.OldKey}\"]");
        await runtime.Locks.AddAsync("counter", 1);
        using var backup = new MemoryStream();

        await runtime.Backups.WriteAsync(backup, new BackupOptions { Groups = ["locks"] });

        await BackupClient.VerifyEncryptedAsync(new MemoryStream(backup.ToArray()), ObjectCodecTests.NewKey);
        await Assert.ThrowsAsync<InvalidDataException>(
            () => BackupClient.VerifyEncryptedAsync(new MemoryStream(backup.ToArray()), ObjectCodecTests.OldKey));
    }

    public void Dispose() => _directory.Dispose();

    private RaftRuntime Start(string backup) => RaftRuntime.Start(raft => raft
        .AddDictionary<string, string>("notes")
        .AddLocks()
        .ConfigureClients(static client => client with { Timeout = Store.WaitTimeout })
        .AddHocon($$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            raft {
              server-id = n1
              servers = [{ id = n1, address = "akka.tcp://raft@127.0.0.1:{{HostGroup.FreePorts(1)[0]}}" }]
              storage.directory = {{HoconText.Quote(_directory["data"])}}
              backup.url = {{HoconText.Quote(_directory["backups"])}}
              backup { {{backup}} }
            }
            """));
}
