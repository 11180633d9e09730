using Raft.Actors.Storage;
using Raft.Actors.Storage.Files;
using Raft.Host.CommandLine;
using Raft.Settings;
using Raft.Tests.Fuzz;
using Raft.Tests.Infrastructure;
using Raft.Tests.Storage;

namespace Raft.Tests.Maintenance;

/// <summary>Tests that converting a journal to another format preserves its content.</summary>
public sealed class ConvertTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    private string Root => _directory["data"];

    private string Folder => StoredFiles.Folder(Root);

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(JournalKind.Sql, true)]
    [InlineData(JournalKind.Sql, false)]
    [InlineData(JournalKind.Segments, true)]
    [InlineData(JournalKind.Segments, false)]
    public async Task Conversion_preserves_every_event_and_removes_the_old_files(JournalKind from, bool isStopped)
    {
        var stored = await StoredFiles.CreateAsync(from, isStopped);
        StoredFiles.LayOut(Root, stored.Files);
        var (to, name) = Other(from);

        var (code, output, error) = await RunAsync("convert", "--to", name);

        Assert.Equal((ExitCode.Success, string.Empty), (code, error));
        Assert.Contains($"now has a journal in the format {name}: {stored.Rows.Length} events", output, StringComparison.Ordinal);
        AssertJournalContains(stored.Rows, to);
        (code, output, error) = await RunAsync("convert", "--to", name);
        Assert.Equal((ExitCode.Success, string.Empty), (code, error));
        Assert.Contains("already has", output, StringComparison.Ordinal);

        // Convert back without starting the server in between.
        Assert.Equal(ExitCode.Success, (await RunAsync("convert", "--to", Other(to).Name)).Code);
        AssertJournalContains(stored.Rows, from);
    }

    [Theory]
    [InlineData(JournalKind.Sql)]
    [InlineData(JournalKind.Segments)]
    public async Task Sequence_numbers_continue_after_deleted_events_across_a_conversion(JournalKind from)
    {
        var settings = new RaftStorageSettings { Directory = Root };
        await using (var first = StorageHarness.Start(settings with { Journal = from }, "kv"))
        {
            var probe = first.Probe("kv");
            Assert.Equal(3, await StorageHarness.Write(probe, "a", "b", "c"));
            await StorageHarness.Delete(probe, 2);
        }

        Convert(from);
        await using (var second = StorageHarness.Start(settings, "kv"))
        {
            var probe = second.Probe("kv");
            Assert.Equal<object>(["c"], await StorageHarness.Read(probe));
            Assert.Equal(4, await StorageHarness.Write(probe, "d"));
            await StorageHarness.Delete(probe, 4);
        }

        Convert(Other(from).Kind);
        await using var third = StorageHarness.Start(settings, "kv");
        var last = third.Probe("kv");
        Assert.Empty(await StorageHarness.Read(last));
        Assert.Equal(5, await StorageHarness.Write(last, "e"));
    }

    /// <summary>The process may be killed between any two steps of the conversion.</summary>
    [Theory]
    [InlineData(JournalKind.Sql, "half written")]
    [InlineData(JournalKind.Sql, "written")]
    [InlineData(JournalKind.Sql, "half removed")]
    [InlineData(JournalKind.Sql, "half moved")]
    [InlineData(JournalKind.Sql, "moved")]
    [InlineData(JournalKind.Segments, "half written")]
    [InlineData(JournalKind.Segments, "written")]
    [InlineData(JournalKind.Segments, "half removed")]
    [InlineData(JournalKind.Segments, "half moved")]
    [InlineData(JournalKind.Segments, "moved")]
    [Trait("Category", LongTest.Category)]
    public async Task Server_starts_from_a_complete_journal_after_an_interrupted_conversion(JournalKind from, string stage)
    {
        var stored = await StoredFiles.CreateAsync(from, isStopped: true);
        StoredFiles.LayOut(Root, stored.Files);
        var (to, name) = Other(from);
        Convert(from);
        var next = JournalDirectory.FilesOf(Folder, to).ToDictionary(static file => Path.GetFileName(file), File.ReadAllBytes);
        StoredFiles.LayOut(Root, stored.Files);
        var stagingDirectory = Path.Combine(Folder, stage == "half written" ? "converting" : $"converted-to-{name}");
        Directory.CreateDirectory(stagingDirectory);
        foreach (var (file, bytes) in next)
        {
            var isMoved = stage == "moved" || (stage == "half moved" && file == next.Keys.Min());
            await File.WriteAllBytesAsync(
                Path.Combine(isMoved ? Folder : stagingDirectory, file),
                stage == "half written" ? bytes[..(bytes.Length / 2)] : bytes);
        }

        foreach (var file in JournalDirectory.FilesOf(Folder, from).Skip(stage == "half removed" ? 1 : 0).ToArray())
        {
            if (stage is "half removed" or "half moved" or "moved")
            {
                File.Delete(file);
            }
        }

        if (stage != "half written")
        {
            var (code, _, error) = await RunAsync("inspect");
            Assert.Equal(ExitCode.Failure, code);
            Assert.Contains("was interrupted", Assert.Single(error.TrimEnd().Split('\n')), StringComparison.Ordinal);
        }

        RaftStorage.Open(new RaftStorageSettings { Directory = Root }, StoredFiles.Server, StoredFiles.Group).Dispose();

        AssertJournalContains(stored.Rows, stage == "half written" ? from : to);
        Assert.Empty(Directory.GetDirectories(Folder, "convert*"));
    }

    [Fact]
    public async Task Conversion_is_refused_for_a_running_server_or_a_corrupt_journal()
    {
        var stored = await StoredFiles.CreateAsync(JournalKind.Segments, isStopped: true);
        StoredFiles.LayOut(Root, stored.Files);
        using (RaftStorage.Open(stored.Settings(Root), StoredFiles.Server, StoredFiles.Group))
        {
            var (code, _, error) = await RunAsync("convert", "--to", "sql");
            Assert.Equal(ExitCode.Failure, code);
            Assert.Contains("is running server n1 of group kv", error, StringComparison.Ordinal);
        }

        var file = JournalDirectory.FilesOf(Folder, JournalKind.Segments).First();
        var bytes = await File.ReadAllBytesAsync(file);
        bytes[500] ^= 1;
        await File.WriteAllBytesAsync(file, bytes);
        var before = StoredFiles.Capture(Root);

        var (damaged, _, reason) = await RunAsync("convert", "--to", "sql");

        Assert.Equal(ExitCode.Failure, damaged);
        Assert.Contains("was not converted", reason, StringComparison.Ordinal);
        var after = StoredFiles.Capture(Root);
        Assert.All(before.Remove("owner"), file => Assert.Equal(file.Value, after[file.Key]));
        Assert.Empty(JournalDirectory.FilesOf(Folder, JournalKind.Sql));
    }

    private static (JournalKind Kind, string Name) Other(JournalKind kind) =>
        kind == JournalKind.Sql ? (JournalKind.Segments, "segments") : (JournalKind.Sql, "sql");

    private void Convert(JournalKind from)
    {
        using var storage = Open(isReadOnly: false, out var opened);
        Assert.True(opened.ConvertTo(Other(from).Kind));
    }

    private void AssertJournalContains(ImmutableArray<JournalRow> rows, JournalKind kind)
    {
        Assert.NotEmpty(JournalDirectory.FilesOf(Folder, kind));
        Assert.Empty(JournalDirectory.FilesOf(Folder, Other(kind).Kind));
        using var storage = Open(isReadOnly: true, out var opened);
        Assert.Empty(opened.GetStartupErrors());
        Assert.Null(opened.FindDamage());
        var found = opened.ReadJournal().ToArray();
        Assert.Equal(rows.Length, found.Length);
        Assert.All(rows.Zip(found, static (row, other) => row.IsSameAs(other)), Assert.True);
    }

    private RaftStorage Open(bool isReadOnly, out GroupStorage opened) => RaftStorage.OpenExisting(
        new RaftStorageSettings { Directory = Root }, StoredFiles.Server, StoredFiles.Group, isReadOnly, out opened);

    private Task<(int Code, string Output, string Error)> RunAsync(params string[] arguments) =>
        StoppedServerContract.RunAsync(new RaftStorageSettings { Directory = Root }, StoredFiles.Group, arguments);
}
