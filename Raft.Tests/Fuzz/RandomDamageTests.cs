using System.Security.Cryptography;
using Akka.Configuration;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Storage.Snapshots;
using Raft.Backups;
using Raft.Commands.Offline;
using Raft.Hosting;
using Raft.Persistence;
using Raft.Persistence.Messages;
using Raft.Persistence.Store.Sqlite;
using Raft.TestKit.World;
using Raft.Tests.Backups;
using Raft.Tests.Infrastructure;
using Raft.Tests.Persistence.Store;
using Raft.Tests.Processes;

namespace Raft.Tests.Fuzz;

/// <summary>
/// Applies single-bit flips, zeroed pages and truncations to each kind of stored file. None may produce a wrong result.
/// </summary>
public sealed class RandomDamageTests(ITestOutputHelper output)
{
    private const int Damages = 600;

    private static readonly string[] Entities = [.. Enumerable.Range(0, 12).Select(static number => $"entity-{number}")];

    private enum Outcome
    {
        Harmless,

        /// <summary>
        /// The on-disk state and its recorded log position are exactly those of an earlier commit, so the log is replayed
        /// from there.
        /// </summary>
        Earlier,
        Detected,
        Wrong,
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    [Trait("Category", TestSeed.Category)]
    public async Task Damage_to_any_stored_file_is_harmless_or_detected()
    {
        List<FileSet> subjects = [.. await EntitySubjectsAsync(), .. await ServerSubjectsAsync()];
        var targets = (
            from subject in subjects
            from file in subject.Files.Keys.Where(subject.IsTarget).Order(StringComparer.Ordinal)
            where subject.Files[file].Length > 0
            from turn in Enumerable.Range(0, WeightOf(file))
            select (subject, file)).ToList();
        var results = new List<(string Kind, Outcome Outcome, string Damage)>();
        for (var seed = 0; seed < Damages; seed++)
        {
            var (subject, file) = targets[seed % targets.Count];
            var (bytes, damage) = Damage(SeededRandom.Stream((ulong)TestSeed.Value, $"damage {seed}"), subject.Files[file]);
            using var directory = new TemporaryDirectory();
            StateFiles.Write(directory.Path, new Dictionary<string, byte[]>(subject.Files) { [file] = bytes });
            var kind = Path.GetExtension(file) is ".seg" or ".chunk" ? $"*{Path.GetExtension(file)}" : Path.GetFileName(file);
            results.Add((kind, await subject.Classify(directory.Path), $"input {seed}: {subject.Name}, {file}, {damage}"));
        }

        foreach (var kind in results.GroupBy(static result => result.Kind))
        {
            output.WriteLine($"{kind.Key}: {string.Join(", ", kind.CountBy(static result => result.Outcome))}");
        }

        Assert.Empty(results.FindAll(static result => result.Outcome == Outcome.Wrong).ConvertAll(static wrong => wrong.Damage));
    }

    /// <summary>
    /// Returns a file's relative number of iterations. Marker files need few, and each iteration on a snapshot store starts
    /// an actor system.
    /// </summary>
    private static int WeightOf(string file) =>
        Path.GetExtension(file) is ".db" or ".db-wal" or ".seg" or ".raftbackup" && !IsSnapshot(file) ? 4 : 1;

    private static bool IsSnapshot(string file) => file.Contains("snapshots", StringComparison.Ordinal);

    private static (byte[] Bytes, string Description) Damage(SeededRandom random, byte[] original)
    {
        // Segment files end in preallocated zeros, so prefer to damage the bytes that hold data.
        var used = original.AsSpan().LastIndexOfAnyExcept((byte)0) + 1;
        var (bytes, offset) = (original.ToArray(), random.Next(used > 0 && random.Chance(0.9) ? used : original.Length));
        switch (random.Next(5))
        {
            case 0:
                var size = random.Pick(512, 4096, 8192);
                var start = offset / size * size;
                bytes.AsSpan(start, Math.Min(size, bytes.Length - start)).Clear();
                return (bytes, $"{size} zeros at {start}");
            case 1:
                var length = random.Pick(0, offset, offset, offset / 8192 * 8192);
                return (bytes[..length], $"truncated to {length}");
            default:
                bytes[offset] ^= (byte)(1 << random.Next(8));
                return (bytes, $"a flipped bit at {offset}");
        }
    }

    /// <summary>
    /// Creates the on-disk files of an entity log after crashes before, during and after a SQLite checkpoint, after a
    /// graceful stop, and as a SQLite backup.
    /// </summary>
    private static async Task<List<FileSet>> EntitySubjectsAsync()
    {
        using var replica = new Replica(new StoreLimits(Backlog: 20_000, Cleaning: 1, CleaningFactor: 0));
        var (subjects, expected) = (new List<FileSet>(), new Dictionary<int, string?[]>());
        using (var checkpointer = new Database(replica.File, isReadOnly: false))
        {
            Write(0, 12);
            checkpointer["PRAGMA wal_checkpoint(TRUNCATE)"].Run();
            Write(12, 4);
            AddState("entities, crashed");
            using (replica.Log.TakeSnapshot())
            {
                Write(16, 2);
                checkpointer["PRAGMA wal_checkpoint(PASSIVE)"].Run();
            }

            AddState("entities, crashed within a checkpoint");
            checkpointer["PRAGMA wal_checkpoint(PASSIVE)"].Run();
            AddState("entities, crashed after a checkpoint");
        }

        replica.Log.Dispose();
        AddState("entities, stopped");
        return subjects;

        void Write(int from, int rounds)
        {
            for (var round = from; round < from + rounds; round++)
            {
                var name = Entities[round * 5 % Entities.Length];
                var head = replica.Ask<EntityState>(new ReadEntity(name));
                replica.Apply(Replica.Append(name, head.Highest, round % 4 == 0 ? 150 : 3, round % 4 == 1 ? 9000 : 40));
                var header = new SnapshotHeader(round, 0, 0, "m", 1);
                replica.Apply(new SaveSnapshotPart(name, default, head.Revision, header, 0, new byte[round * 600]));
                replica.Apply(new DeleteEvents(name, round % 3));
                replica.Commit();
                expected[replica.Applied] = ReadEverything(replica.Log);
            }
        }

        void AddState(string name)
        {
            var (last, files) = (replica.Applied, StateFiles.Read(replica.Directory.Path));
            subjects.Add(new(name, files, directory => Task.FromResult(ClassifyState(directory, last, expected))));
        }
    }

    private static Outcome ClassifyState(string directory, int last, Dictionary<int, string?[]> expected)
    {
        using var log = new EntityLog();
        var applied = 0;
        if (UnlessDamaged(() => $"{applied = BitConverter.ToInt32(log.Open(directory).Span)}") is null)
        {
            return Outcome.Detected;
        }

        // Run every read even after one has failed, so that detected damage cannot hide a wrong result.
        var results = ReadEverything(log);
        var isWrong = results.Where((result, at) => result is not null && result != expected[applied][at]).Any();
        return isWrong ? Outcome.Wrong
            : results.Contains(null) ? Outcome.Detected
            : applied < last ? Outcome.Earlier
            : Outcome.Harmless;
    }

    /// <summary>Runs a set of queries, and reads the snapshots.</summary>
    /// <returns>A digest of each result, or <see langword="null"/> for a read that reported damage.</returns>
    private static string?[] ReadEverything(EntityLog log)
    {
        EntityQuery[] queries =
        [
            new ReadEntities(0, 1 << 20), new ReadEvents("t", 0, long.MaxValue, 1 << 20), new FindStart("t", 200, long.MaxValue),
            .. Entities.Select(static name => new ReadHistory(name, 1, long.MaxValue, long.MaxValue, 1 << 20)),
            .. Entities.Select(static name => new FindSnapshot(name, SnapshotRange.All)),
        ];
        return
        [
            .. queries.Select(query => UnlessDamaged(() => Digest([(byte[])log.Query(EntityCodec.Encode(query))!]))),
            UnlessDamaged(() => Replica.CanonicalOf(log)),
            UnlessDamaged(() =>
            {
                using var view = log.TakeSnapshot();
                return Digest(view.Blocks().Select(static block => block.ToArray()));
            }),
        ];
    }

    private static string? UnlessDamaged(Func<string> read)
    {
        try
        {
            return read();
        }
        catch (StateDamagedException)
        {
            return null;
        }
    }

    /// <summary>
    /// Creates the file sets to damage: segmented and SQL journals, snapshots of real hosts in both snapshot stores, and an
    /// backup.
    /// </summary>
    private static async Task<List<FileSet>> ServerSubjectsAsync()
    {
        var subjects = new List<FileSet>();
        var segments = await StoredFiles.CreateAsync(StorageProvider.Files, isStopped: true, writes: 15);
        var database = await StoredFiles.CreateAsync(StorageProvider.Sqlite, isStopped: true, writes: 15);
        foreach (var stored in (StoredFiles[])[segments, segments.InReusedFiles(), database])
        {
            using var directory = new TemporaryDirectory();
            StoredFiles.LayOut(directory.Path, stored.Files);
            var journal = await ExactAsync(
                stored.Name, directory.Path, root => Task.FromResult(ReadJournal(root, stored.Journal)));
            subjects.Add(journal with { IsTarget = static file => !IsSnapshot(file) });
        }

        using TemporaryDirectory servers = new(), export = new();
        foreach (var provider in (string[])["files", "sqlite"])
        {
            await WriteSnapshotAsync(servers[provider], provider);
            var kind = Enum.Parse<StorageProvider>(provider, ignoreCase: true);
            var host = await ExactAsync(provider, servers[provider], root => ReadSnapshotAsync(root, kind));
            subjects.Add(host with { IsTarget = IsSnapshot });
        }

        await File.WriteAllBytesAsync(export["exported.raftbackup"], SampleBackups.Of([.. Enumerable.Repeat((byte)7, 20_000)]));
        subjects.Add(await ExactAsync("export", export.Path, static async directory =>
        {
            var bytes = await File.ReadAllBytesAsync(Path.Combine(directory, "exported.raftbackup"));
            await BackupClient.VerifyAsync(new MemoryStream(bytes));
            return Digest([bytes]);
        }));
        return subjects;
    }

    private static async Task WriteSnapshotAsync(string root, string provider)
    {
        var hocon = $$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            raft {
              server-id = n1
              servers = [{ id = n1, address = "akka.tcp://raft@127.0.0.1:{{HostGroup.FreePorts(1)[0]}}" }]
              storage { provider = {{provider}}, directory = {{HoconText.Quote(root)}} }
            }
            """;
        await using (var server = RaftRuntime.Start(raft => raft.AddHocon(hocon).AddDictionary<int, string>("d", "kv")))
        {
            await server.GetDictionary<int, string>("d").SetAsync(1, new string('x', 1000));
            await server.GetClient("kv").RequestAsync<SnapshotTaken>(new TakeSnapshot());
        }

        // Each iteration works on a copy, which this file would reveal.
        File.Delete(Path.Combine(StoredFiles.Folder(root), "origin"));
    }

    private static JournalReport Audit(RaftStorageSettings settings)
    {
        using var stopped = StoppedServer.OpenReadOnly(settings, StoredFiles.Server, StoredFiles.Group);
        return stopped.Read() is { Problems.IsEmpty: true, Refusals.IsEmpty: true } report
            ? report
            : throw new InvalidDataException("A server would refuse this directory.");
    }

    private static string ReadJournal(string root, StorageProvider provider)
    {
        var settings = new RaftStorageSettings { Directory = root, Provider = provider };
        Audit(settings);
        using var storage = RaftStorage.OpenExisting(
            settings, StoredFiles.Server, StoredFiles.Group, isReadOnly: true, out var journal);
        return Digest(
            journal.ReadJournal().Select(static row => (byte[])[.. BitConverter.GetBytes(row.SequenceNr), .. row.Bytes.Span]));
    }

    /// <summary>Reads the newest snapshot through its plugin, as a node does.</summary>
    private static async Task<string> ReadSnapshotAsync(string root, StorageProvider provider)
    {
        var settings = new RaftStorageSettings { Directory = root, Provider = provider };
        var snapshot = Audit(settings).Snapshots[0];
        using var storage = RaftStorage.Open(settings, StoredFiles.Server, StoredFiles.Group);
        var config = ConfigurationFactory.ParseString("akka { loglevel = OFF, stdout-loglevel = OFF }")
            .WithFallback(RaftSettings.DefaultConfig());
        var system = ActorSystem.Create("damage", storage.Apply(BootstrapSetup.Create().WithConfig(config)));
        try
        {
            var store = Akka.Persistence.Persistence.Instance.Apply(system)
                .SnapshotStoreFor(RaftStorage.SnapshotPlugin(StoredFiles.Group));
            var keys = new SnapshotKeys(SnapshotKeys.PersistenceIdOf($"raft/{StoredFiles.Group}/{StoredFiles.Server}"));
            var (reader, chunks) = (new ChunkReader(snapshot), new List<byte[]>());
            while (!reader.IsAtEnd)
            {
                var response = await store.Ask(keys.Load(snapshot.Number, reader.Next), TimeSpan.FromMinutes(1));
                var loaded = response as Akka.Persistence.LoadSnapshotResult ?? throw new InvalidDataException($"{response}");
                chunks.Add(reader.Accept(loaded).ToArray());
            }

            return Digest(chunks);
        }
        finally
        {
            await system.Terminate();
        }
    }

    /// <summary>
    /// Creates a file set that, once damaged, must either produce the same result as before or be rejected.
    /// </summary>
    private static async Task<FileSet> ExactAsync(string name, string directory, Func<string, Task<string>> read)
    {
        var files = StateFiles.Read(directory);
        var expected = await read(directory);
        return new(name, files, async damaged =>
        {
            try
            {
                return await read(damaged) == expected ? Outcome.Harmless : Outcome.Wrong;
            }
            catch (Exception error)
                when (error is InvalidDataException or MalformedMessageException or RaftConfigurationException)
            {
                return Outcome.Detected;
            }
        });
    }

    private static string Digest(IEnumerable<byte[]> parts) =>
        string.Concat(parts.Select(static part => Convert.ToHexString(SHA256.HashData(part))));

    private sealed record FileSet(string Name, Dictionary<string, byte[]> Files, Func<string, Task<Outcome>> Classify)
    {
        public Func<string, bool> IsTarget { get; init; } = static _ => true;
    }
}
