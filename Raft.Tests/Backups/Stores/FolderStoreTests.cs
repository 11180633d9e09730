using System.Runtime.Versioning;
using Raft.Backups.Stores;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Backups.Stores;

public sealed class FolderStoreTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    private string Root => _directory["not", "yet"];

    [Theory]
    [InlineData("raw")]
    [InlineData("compressed")]
    [InlineData("encrypted")]
    public async Task Generated_operations_agree_with_the_model(string kind)
    {
        var codec = kind == "encrypted" ? ObjectCodecTests.CodecOf(ObjectCodecTests.NewKey) : ObjectCodec.Unencrypted;
        using IObjectStore store = kind == "raw" ? new FolderStore(Root) : new EncodedStore(new FolderStore(Root), codec);

        await StoreContract.RunAsync(store, seed: kind.Length, steps: 150, ChunkCodec.MaxContentBytes);

        Assert.Empty(Directory.GetFileSystemEntries(Root));
        await StoreContract.CheckAtomicityAsync(store, 600_000);
    }

    [Fact]
    public async Task Write_succeeds_while_another_process_empties_its_folder()
    {
        await Task.WhenAll(Enumerable.Range(0, 2).Select(writer => Task.Run(async () =>
        {
            using var store = new FolderStore(Root);
            for (var round = 0; round < 100; round++)
            {
                await store.PutAsync($"a/b/{writer}", [1]);
                Assert.Contains(await store.ListAsync("a/b", default), one => one.Name == $"{writer}");
                await store.DeleteAsync($"a/b/{writer}", default);
            }
        })));
    }

    [Fact]
    public async Task Leftovers_of_a_crash_are_never_listed_and_are_deleted_once_they_are_old()
    {
        Directory.CreateDirectory(Path.Combine(Root, "empty", "too"));
        string[] names = ["old.abcdefgh.xyz.partial", "live.abcdefgh.xyz.partial", "foreign.partial"];
        foreach (var name in names)
        {
            await File.WriteAllTextAsync(Path.Combine(Root, name), "half");
            File.SetLastWriteTimeUtc(Path.Combine(Root, name), DateTime.UtcNow.AddMinutes(name[0] == 'l' ? -2 : -60));
        }

        using var store = new FolderStore(Root);
        Assert.Empty(await store.ListAsync(string.Empty, default));
        await store.PutAsync("deep/object", [1]);

        Assert.Equal([names[2], names[1]], Directory.GetFiles(Root).Select(Path.GetFileName).Order());
    }

    [Fact]
    public async Task File_in_place_of_the_folder_is_an_error_and_not_an_empty_store()
    {
        await File.WriteAllTextAsync(_directory["not"], "a file");
        using var store = new FolderStore(Root);

        await Assert.ThrowsAnyAsync<IOException>(() => store.ListAsync("archive", default));
        await Assert.ThrowsAnyAsync<IOException>(() => store.PutAsync("object", [1]));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Folder_that_has_vanished_is_not_created_again(bool hasOnlyListed)
    {
        using var writer = new FolderStore(Root);
        using var lister = new FolderStore(Root);
        await writer.PutAsync("a/first", [1]);
        await lister.ListAsync("a", default);
        var store = hasOnlyListed ? lister : writer;
        Directory.Delete(Root, recursive: true);

        var refused = await Assert.ThrowsAsync<IOException>(() => store.PutAsync("a/second", [2]));

        Assert.Contains($"{Root} has vanished", refused.Message);
        Assert.False(Directory.Exists(Root));
        Directory.CreateDirectory(Root);
        await store.PutAsync("a/second", [2]);
        Assert.Equal([2], await store.GetAsync("a/second"));
    }

    [UnixFact(SkipReason.FileModes)]
    [UnsupportedOSPlatform("windows")]
    public async Task Files_and_folders_are_private()
    {
        using var store = new FolderStore(Root);
        await store.PutAsync("a/b/object", [1]);

        var entries = Directory.GetFileSystemEntries(Root, "*", SearchOption.AllDirectories).Append(Root).ToList();

        Assert.Equal(4, entries.Count);
        Assert.All(entries, static path => Assert.Equal(0, (int)File.GetUnixFileMode(path) & 0b111_111));
    }

    [RootFact]
    public async Task Folder_in_memory_is_neither_listed_nor_written_if_a_volume_is_required()
    {
        var root = $"/dev/shm/raft-{Guid.NewGuid():N}";
        using var store = new FolderStore(root) { RequiresVolume = true };

        var listing = await Assert.ThrowsAsync<IOException>(() => store.ListAsync(string.Empty, default));
        var write = await Assert.ThrowsAsync<IOException>(() => store.PutAsync("a", static _ => Task.CompletedTask, default));

        Assert.All([listing, write], refused => Assert.Contains($"{root} is in memory", refused.Message));
        Assert.False(Directory.Exists(root));
    }

    public void Dispose() => _directory.Dispose();
}
