using Raft.Actors.Storage;
using Raft.Actors.Storage.Files;
using Raft.Host.CommandLine;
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
    public async Task Every_event_is_there_as_it_was_and_the_old_files_are_gone(JournalKind from, bool isStopped)
    {
        var stored = await StoredFiles.MakeAsync(from, isStopped);
        StoredFiles.LayOut(Root, stored.Files);
        var (to, name) = Other(from);

        var (code, output, error) = await RunAsync("convert", "--to", name);

        Assert.Equal((ExitCode.Success, string.Empty), (code, error));
        Assert.Contains($"now has a journal in the format {name}: {stored.Rows.Length} events", output, StringComparison.Ordinal);
        AssertHolds(stored.Rows, to);
        (code, output, error) = await RunAsync("convert", "--to", name);
        Assert.Equal((ExitCode.Success, string.Empty), (code, error));
        Assert.Contains("already has", output, StringComparison.Ordinal);

        // Convert back without starting the server in between.
        Assert.Equal(ExitCode.Success, (await RunAsync("convert", "--to", Other(to).Name)).Code);
        AssertHolds(stored.Rows, from);
    }

    [Theory]
    [InlineData(JournalKind.Sql)]
    [InlineData(JournalKind.Segments)]
    public async Task Numbers_go_on_behind_events_that_were_deleted(JournalKind from)
    {
        var settings = new RaftStorageSettings { Directory = Root };
        await using (var first = StorageWorld.Start(settings with { Journal = from }, "kv"))
        {
            var probe = first.Probe("kv");
            Assert.Equal(3, await StorageWorld.Write(probe, "a", "b", "c"));
            await StorageWorld.Delete(probe, 2);
        }

        Convert(from);
        await using (var second = StorageWorld.Start(settings, "kv"))
        {
            var probe = second.Probe("kv");
            Assert.Equal<object>(["c"], await StorageWorld.Read(probe));
            Assert.Equal(4, await StorageWorld.Write(probe, "d"));
            await StorageWorld.Delete(probe, 4);
        }

        Convert(Other(from).Kind);
        await using var third = StorageWorld.Start(settings, "kv");
        var last = third.Probe("kv");
        Assert.Empty(await StorageWorld.Read(last));
        Assert.Equal(5, await StorageWorld.Write(last, "e"));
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
    public async Task After_a_kill_the_server_starts_from_a_whole_journal(JournalKind from, string moment)
    {
        var stored = await StoredFiles.MakeAsync(from, isStopped: true);
        StoredFiles.LayOut(Root, stored.Files);
        var (to, name) = Other(from);
        Convert(from);
        var next = KeptJournal.FilesOf(Folder, to).ToDictionary(static file => Path.GetFileName(file), File.ReadAllBytes);
        StoredFiles.LayOut(Root, stored.Files);
        var place = Path.Combine(Folder, moment == "half written" ? "converting" : $"converted-to-{name}");
        Directory.CreateDirectory(place);
        foreach (var (file, bytes) in next)
        {
            var isMoved = moment == "moved" || (moment == "half moved" && file == next.Keys.Min());
            await File.WriteAllBytesAsync(
                Path.Combine(isMoved ? Folder : place, file), moment == "half written" ? bytes[..(bytes.Length / 2)] : bytes);
        }

        foreach (var file in KeptJournal.FilesOf(Folder, from).Skip(moment == "half removed" ? 1 : 0).ToArray())
        {
            if (moment is "half removed" or "half moved" or "moved")
            {
                File.Delete(file);
            }
        }

        if (moment != "half written")
        {
            var (code, _, error) = await RunAsync("inspect");
            Assert.Equal(ExitCode.Failure, code);
            Assert.Contains("was interrupted", Assert.Single(error.TrimEnd().Split('\n')), StringComparison.Ordinal);
        }

        RaftStorage.Open(new RaftStorageSettings { Directory = Root }, StoredFiles.Server, StoredFiles.Group).Dispose();

        AssertHolds(stored.Rows, moment == "half written" ? from : to);
        Assert.Empty(Directory.GetDirectories(Folder, "convert*"));
    }

    [Fact]
    public async Task A_running_server_and_a_damaged_journal_are_refused()
    {
        var stored = await StoredFiles.MakeAsync(JournalKind.Segments, isStopped: true);
        StoredFiles.LayOut(Root, stored.Files);
        using (RaftStorage.Open(stored.Settings(Root), StoredFiles.Server, StoredFiles.Group))
        {
            var (code, _, error) = await RunAsync("convert", "--to", "sql");
            Assert.Equal(ExitCode.Failure, code);
            Assert.Contains("is running server n1 of group kv", error, StringComparison.Ordinal);
        }

        var file = KeptJournal.FilesOf(Folder, JournalKind.Segments).First();
        var bytes = await File.ReadAllBytesAsync(file);
        bytes[500] ^= 1;
        await File.WriteAllBytesAsync(file, bytes);
        var before = StoredFiles.Take(Root);

        var (damaged, _, reason) = await RunAsync("convert", "--to", "sql");

        Assert.Equal(ExitCode.Failure, damaged);
        Assert.Contains("was not converted", reason, StringComparison.Ordinal);
        var after = StoredFiles.Take(Root);
        Assert.All(before.Remove("owner"), file => Assert.Equal(file.Value, after[file.Key]));
        Assert.Empty(KeptJournal.FilesOf(Folder, JournalKind.Sql));
    }

    private static (JournalKind Kind, string Name) Other(JournalKind kind) =>
        kind == JournalKind.Sql ? (JournalKind.Segments, "segments") : (JournalKind.Sql, "sql");

    private void Convert(JournalKind from)
    {
        using var storage = Open(isReadOnly: false, out var opened);
        Assert.True(opened.ConvertTo(Other(from).Kind));
    }

    private void AssertHolds(ImmutableArray<JournalRow> rows, JournalKind kind)
    {
        Assert.NotEmpty(KeptJournal.FilesOf(Folder, kind));
        Assert.Empty(KeptJournal.FilesOf(Folder, Other(kind).Kind));
        using var storage = Open(isReadOnly: true, out var opened);
        Assert.Empty(opened.Refusals());
        Assert.Null(opened.Damage());
        var found = opened.ReadJournal().ToArray();
        Assert.Equal(rows.Length, found.Length);
        Assert.All(rows.Zip(found, static (row, other) => row.IsSameAs(other)), Assert.True);
    }

    private RaftStorage Open(bool isReadOnly, out GroupStorage opened) => RaftStorage.OpenExisting(
        new RaftStorageSettings { Directory = Root }, StoredFiles.Server, StoredFiles.Group, isReadOnly, out opened);

    private Task<(int Code, string Output, string Error)> RunAsync(params string[] arguments) =>
        StoppedServerContract.RunAsync(new RaftStorageSettings { Directory = Root }, StoredFiles.Group, arguments);
}
