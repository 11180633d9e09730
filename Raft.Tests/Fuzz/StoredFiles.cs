using System.Buffers;
using Akka.Configuration;
using Raft.Actors.Storage.Files;
using Raft.Actors.Storage.Segments;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Fuzz;

/// <summary>
/// The files of a server's directory, held in memory so that they can be written out and damaged repeatedly.
/// </summary>
/// <param name="Name">A description of this variant.</param>
/// <param name="Journal">The kind of journal.</param>
/// <param name="Files">The content of each file, by name.</param>
/// <param name="Rows">The journal's events.</param>
/// <param name="Confirmed">The number of events that are known to be acknowledged.</param>
internal sealed record StoredFiles(
    string Name, StorageProvider Journal, ImmutableSortedDictionary<string, byte[]> Files, ImmutableArray<JournalRow> Rows,
    long Confirmed)
{
    public const string Group = "kv";

    public static readonly ServerId Server = new("n1");

    private static readonly TimeSpan Limit = TimeSpan.FromSeconds(30);

    /// <summary>Returns the server's folder under the storage directory.</summary>
    public static string Folder(string root) => Path.Combine(root, Group, Server.Value);

    public RaftStorageSettings Settings(string root) => new() { Directory = root, Provider = Journal, SegmentSize = 64 * 1024 };

    /// <summary>Writes a journal over two incarnations of a server, and captures its files.</summary>
    /// <param name="journal">The kind of journal.</param>
    /// <param name="isStopped">Whether the second incarnation stopped gracefully rather than being killed.</param>
    /// <param name="writes">The number of writes per incarnation.</param>
    /// <param name="largest">The maximum size of a command, in bytes.</param>
    public static async Task<StoredFiles> CreateAsync(
        StorageProvider journal, bool isStopped, int writes = 40, int largest = 6000)
    {
        using var directory = new TemporaryDirectory();
        var settings = new StoredFiles(string.Empty, journal, ImmutableSortedDictionary<string, byte[]>.Empty, [], 0)
            .Settings(directory["data"]);
        var incarnations = Enumerable.Range(0, 2)
            .Select(incarnation => Enumerable.Range(incarnation * writes, writes)
                .Select(write => Write(write, largest))
                .ToArray())
            .ToArray();
        await RunIncarnationAsync(settings, incarnations[0], static () => { });
        var files = ImmutableSortedDictionary<string, byte[]>.Empty;
        await RunIncarnationAsync(settings, incarnations[1], () => files = Capture(settings.Directory));
        files = isStopped ? Capture(settings.Directory) : files;

        // Drop the origin and lock files, so that each fresh layout is not mistaken for a copied directory.
        files = files.RemoveRange(["origin", "lock"]);
        var left = directory["left"];
        LayOut(left, files);
        var confirmed = ConfirmedMark.Read(LocalFileSystem.Instance, Folder(left), $"raft/{Group}/{Server}");
        using var storage = RaftStorage.OpenExisting(
            settings with { Directory = left }, Server, Group, isReadOnly: true, out var opened);
        return new StoredFiles(
            $"{journal}, {(isStopped ? "stopped" : "killed")}", journal, files, [.. opened.ReadJournal()], confirmed);
    }

    /// <summary>Returns the same journal with each segment in a reused file, whose old content is another segment.</summary>
    public StoredFiles InReusedFiles()
    {
        using var directory = new TemporaryDirectory();
        var names = Files.Keys.Where(static name => Path.GetExtension(name) == ".seg").ToList();
        Assert.True(names.Count > 1);
        var files = Files;
        foreach (var (position, name) in names.Index())
        {
            var header = SegmentHeader.TryDecode(Files[name])!;
            var scan = SegmentScan.Of(Files[name], header, header.RecordsStart);
            var records = new ArrayBufferWriter<byte>();
            records.Write(Files[name].AsSpan(header.RecordsStart..(int)scan.End));
            File.WriteAllBytes(directory["spare"], Files[names[position == 0 ? 1 : position - 1]]);
            using (var segment = Segment.Reuse(LocalFileSystem.Instance, directory["spare"], directory[name], header))
            {
                segment.Append(records, [], scan.LastSequenceNr, scan.DeletedTo);
            }

            files = files.SetItem(name, File.ReadAllBytes(directory[name]));
        }

        return this with { Name = $"{Name}, reused", Files = files };
    }

    /// <summary>Empties a directory and writes the files to it.</summary>
    public static void LayOut(string root, IEnumerable<KeyValuePair<string, byte[]>> files)
    {
        if (Directory.Exists(root))
        {
            Directory.Delete(root, recursive: true);
        }

        Directory.CreateDirectory(Folder(root));
        foreach (var (name, bytes) in files)
        {
            File.WriteAllBytes(Path.Combine(Folder(root), name), bytes);
        }
    }

    /// <summary>Reads all files in the directory except the lock file, which cannot be read while it is held.</summary>
    public static ImmutableSortedDictionary<string, byte[]> Capture(string root) => Directory.GetFiles(Folder(root))
        .Where(static file => Path.GetFileName(file) != "lock")
        .ToImmutableSortedDictionary(file => Path.GetFileName(file), ReadShared, StringComparer.Ordinal);

    private static byte[] ReadShared(string path)
    {
        using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        var bytes = new byte[file.Length];
        file.ReadExactly(bytes);
        return bytes;
    }

    private static ImmutableArray<IJournalEvent> Write(int number, int largest) =>
    [
        .. Enumerable.Range(0, 1 + (number % 3)).Select(IJournalEvent (part) => number % 10 == 0 && part == 0
            ? new HardStateChanged(1 + (number / 10), default)
            : new EntriesAppended([Entry(IndexOf(number, part), 1 + (number / 10), Text(number, 1 + (number * 997 % largest)))])),
    ];

    private static string Text(int number, int length) => string.Join(' ', Enumerable.Range(number, length))[..length];

    private static long IndexOf(int number, int part)
    {
        var before = Enumerable.Range(0, number).Sum(static earlier => 1 + (earlier % 3) - (earlier % 10 == 0 ? 1 : 0));
        return before + part + (number % 10 == 0 ? 0 : 1);
    }

    private static async Task RunIncarnationAsync(
        RaftStorageSettings settings, IEnumerable<ImmutableArray<IJournalEvent>> writes, Action beforeStop)
    {
        using var storage = RaftStorage.Open(settings, Server, Group);
        var config = ConfigurationFactory.ParseString("akka { loglevel = OFF, stdout-loglevel = OFF }")
            .WithFallback(RaftSettings.DefaultConfig());
        var system = ActorSystem.Create("files", storage.Apply(BootstrapSetup.Create().WithConfig(config)));
        try
        {
            var writer = system.ActorOf(
                Props.Create(() => new JournalSeed($"raft/{Group}/{Server}", RaftStorage.JournalPlugin(Group))));
            foreach (var write in writes)
            {
                await writer.Ask<JournalSeed.Done>(write, Limit);
            }

            beforeStop();
        }
        finally
        {
            await system.Terminate();
        }
    }
}
