namespace Raft.Tests.Processes;

/// <summary>Real hosts whose log cache holds almost nothing, so that they read their real journals.</summary>
[Collection(ProcessGroup.RestartCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class LogCacheTests(ITestOutputHelper output)
{
    [Theory]
    [InlineData("files", false)]
    [InlineData("sqlite", false)]
    [InlineData("files", true)]
    public async Task Follower_catches_up_from_the_journal_or_from_a_snapshot_if_that_is_damaged(string journal, bool isDamaged)
    {
        using var group = new HostGroup(output, size: 3);
        foreach (var host in group.Hosts)
        {
            host.Reconfigure(
                $"{host.Options.Configuration}\nraft {{ journal.cache-bytes = 1KiB, storage.provider = {journal} }}");
        }

        await group.StartAsync();
        var leader = await group.LeaderAsync();
        var follower = group.Hosts.First(host => host != leader);
        var index = 0L;
        for (var number = 0; number < 200; number++)
        {
            index = (await leader.Client.PutAsync($"k{number}", $"value-{number}")).Index;
            if (number == 100)
            {
                follower.Kill();
            }
        }

        if (isDamaged)
        {
            Damage(
                Directory.GetFiles(leader.Options.DataDirectory, "*.seg", SearchOption.AllDirectories).Single(), "value-150"u8);
        }

        follower.Start();

        await group.ConvergedAsync(index);
        Assert.Equal("value-150", (await follower.Client.GetAsync("k150", "stale")).Text);
        Assert.Equal(isDamaged, follower.Output.Contains("installed a snapshot", StringComparison.Ordinal));
        Assert.Equal(isDamaged, leader.Output.Contains("repaired its storage", StringComparison.Ordinal));
        leader.Kill();
        leader.Start();
        await group.ConvergedAsync(index);
    }

    private static void Damage(string path, ReadOnlySpan<byte> text)
    {
        using var file = File.OpenHandle(path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite);
        var bytes = new byte[RandomAccess.GetLength(file)];
        RandomAccess.Read(file, bytes, 0);
        RandomAccess.Write(file, "X"u8, bytes.AsSpan().IndexOf(text));
    }
}
