using Raft.Backups.Stores;

namespace Raft.Tests.Backups.Stores;

/// <summary>The contract of every <see cref="IObjectStore"/>, checked with generated operations against a dictionary.</summary>
internal static class StoreContract
{
    // Some names are prefixes of others, sort around '/', or need escaping in a URL. No object has the name of a folder.
    private static readonly string[] Folders = ["", "a/", "a/b/", "a/b/c/", "a-b/", "a0/", "Z ü+%41&=/"];
    private static readonly string[] Names = ["a.x", "a1", "B", "x y+%2F#é"];

    public static Task PutAsync(this IObjectStore store, string key, byte[] content) =>
        store.PutAsync(key, output => output.WriteAsync(content).AsTask(), default);

    public static async Task<byte[]> GetAsync(this IObjectStore store, string key)
    {
        await using var input = await store.OpenAsync(key, default);
        using var content = new MemoryStream();
        await input.CopyToAsync(content);
        return content.ToArray();
    }

    public static byte[] Bytes(this Random random, int length)
    {
        var bytes = new byte[length];
        random.NextBytes(bytes);
        return bytes;
    }

    /// <param name="store">An empty store.</param>
    /// <param name="seed">Determines the operations.</param>
    /// <param name="steps">The number of operations.</param>
    /// <param name="boundary">A length at which the store's behaviour changes. Some objects end around its multiples.</param>
    public static async Task RunAsync(IObjectStore store, int seed, int steps, int boundary)
    {
        var random = new Random(seed);
        var model = new SortedDictionary<string, byte[]>(StringComparer.Ordinal);
        int[] edges = [0, 1, boundary - 1, boundary, boundary + 1, 2 * boundary, (2 * boundary) + 1];
        var lengths = new Queue<int>(edges);
        for (var step = 0; step < steps || lengths.Count > 0; step++)
        {
            var folder = Folders[random.Next(Folders.Length)];
            var key = folder + Names[random.Next(Names.Length)];
            switch (random.Next(6))
            {
                case 0 or 1:
                    var content = random.Bytes(lengths.TryDequeue(out var edge) ? edge : random.Next(3000));
                    var isCreated = await store.PutAsync(key, output => WriteInChunksAsync(output, content, random), default);
                    Assert.Equal(model.TryAdd(key, content), isCreated);
                    break;
                case 2:
                    await FailAsync(store, key, random.Bytes(random.Next(8) == 0 ? boundary + 1 : 10), random.Next(3));
                    break;
                case 3 or 4:
                    await store.DeleteAsync(key, default);
                    model.Remove(key);
                    break;
            }

            await CheckObjectAsync(store, model, key);
            await CheckListingAsync(store, model, folder);
            await CheckListingAsync(store, model, Folders[random.Next(Folders.Length)]);
        }

        await Assert.ThrowsAsync<FileNotFoundException>(() => store.OpenAsync("a", default));
        await Assert.ThrowsAsync<ArgumentException>(() => store.PutAsync("../outside", [1]));
        await Task.WhenAll(model.Keys.Select(key => store.DeleteAsync(key, default)));
        Assert.Empty(await store.ListAsync(string.Empty, default));
    }

    /// <summary>Checks that an object is invisible while it is written, and is never mixed or replaced.</summary>
    public static async Task CheckAtomicityAsync(IObjectStore store, int length)
    {
        var random = new Random(1);
        var contents = Enumerable.Range(0, 4).Select(_ => random.Bytes(1000)).ToList();
        await store.PutAsync("slow/object", WriteSlowlyAsync, default);
        await Task.WhenAll(contents.Select(content => Task.Run(() => store.PutAsync("raced/object", content))));

        var winner = await store.GetAsync("raced/object");
        Assert.Contains(winner, contents);
        foreach (var late in (byte[][])[winner[..10], random.Bytes(length)])
        {
            Assert.False(await store.PutAsync("raced/object", output => output.WriteAsync(late).AsTask(), default));
            Assert.Equal(winner, await store.GetAsync("raced/object"));
        }

        async Task WriteSlowlyAsync(Stream output)
        {
            await output.WriteAsync(random.Bytes(length));
            await output.FlushAsync();
            Assert.Empty(await store.ListAsync(string.Empty, default));
            await Assert.ThrowsAsync<FileNotFoundException>(() => store.OpenAsync("slow/object", default));
        }
    }

    private static async Task WriteInChunksAsync(Stream output, byte[] content, Random random)
    {
        Assert.False(output.CanSeek);
        for (var offset = 0; offset < content.Length;)
        {
            var count = random.Next(1, content.Length - offset + 1);
            if (random.Next(2) == 0)
            {
                await output.WriteAsync(content.AsMemory(offset, count));
            }
            else
            {
                output.Write(content, offset, count);
            }

            offset += count;
        }

        // As a BinaryWriter would.
        await output.DisposeAsync();
    }

    private static async Task FailAsync(IObjectStore store, string key, byte[] beginning, int kind)
    {
        using var cancellation = new CancellationTokenSource();
        Exception? own = kind switch { 0 => new UnauthorizedAccessException(), 1 => new FormatException(), _ => null };

        var thrown = await Record.ExceptionAsync(() => store.PutAsync(
            key,
            async output =>
            {
                await output.WriteAsync(beginning);
                await (own is null ? cancellation.CancelAsync() : Task.FromException(own));
            },
            cancellation.Token));

        Assert.True(own is null ? thrown is OperationCanceledException : thrown == own, $"{thrown}");
    }

    private static async Task CheckObjectAsync(IObjectStore store, SortedDictionary<string, byte[]> model, string key)
    {
        if (model.TryGetValue(key, out var expected))
        {
            var content = await store.GetAsync(key);
            Assert.True(content.AsSpan().SequenceEqual(expected), $"{key} of {expected.Length} bytes differs");
        }
        else
        {
            await Assert.ThrowsAsync<FileNotFoundException>(() => store.OpenAsync(key, default));
        }
    }

    private static async Task CheckListingAsync(IObjectStore store, SortedDictionary<string, byte[]> model, string folder)
    {
        var expected = model.Where(one => one.Key.StartsWith(folder, StringComparison.Ordinal))
            .Select(one => one.Key[folder.Length..].Split('/') is [var name, _, ..]
                ? new ListedObject(name, 0, IsFolder: true)
                : new ListedObject(one.Key[folder.Length..], one.Value.Length, IsFolder: false))
            .Distinct()
            .OrderBy(static one => one.Name, StringComparer.Ordinal);

        var listed = await store.ListAsync(folder.TrimEnd('/'), default);

        Assert.Equal(expected.Select(Comparable), listed.Select(Comparable));

        ListedObject Comparable(ListedObject one) => store is EncodedStore ? one with { Bytes = 0 } : one;
    }
}
