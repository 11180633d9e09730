using Raft.Persistence.Messages;
using Raft.Persistence.Store.Sqlite;
using Raft.Persistence.Store.Sqlite.Checksums;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Persistence.Store.Replica;

namespace Raft.Tests.Persistence.Store;

/// <summary>
/// Tests each code path that detects corruption. <see cref="Fuzz.RandomDamageTests"/> covers the possible locations of
/// corruption.
/// </summary>
public sealed class EntityChecksumTests
{
    private const string Wal = Schema.FileName + "-wal";

    private static readonly byte[] Marker = "pay 100"u8.ToArray();
    private static readonly StoreLimits NoBacklog = new(Backlog: 0);

    [Theory]
    [InlineData("query")]
    [InlineData("background query")]
    [InlineData("repeated write")]
    [InlineData("cleaning")]
    [InlineData("transfer")]
    [InlineData("scrub")]
    public void Flipped_bit_in_an_overflow_page_is_detected_by_every_reader(string reader)
    {
        using var replica = new Replica(NoBacklog);
        replica.Apply(MarkedWrite());
        replica.Apply(Append("b", 0, 100, 1000));
        replica.Commit();
        replica.Reopen();
        StateFiles.Flip(replica.File, Marker);
        var history = new ReadHistory("a", 1, 1, 1, 1 << 20);

        var damage = Assert.Throws<StateDamagedException>(() =>
        {
            switch (reader)
            {
                case "query":
                    replica.Log.Query(EntityCodec.Encode(history));
                    break;
                case "background query":
                    replica.Ask<HistoryPage>(history);
                    break;
                case "repeated write":
                    replica.Apply(MarkedWrite());
                    break;
                case "cleaning":
                    replica.Apply(new DeleteEvents("a", 1));
                    replica.Commit();
                    break;
                case "transfer":
                    replica.Blocks();
                    break;
                default:
                    _ = replica.Log.Scrub().Sum();
                    break;
            }
        });

        Assert.Contains("fails its checksum", damage.Message, StringComparison.Ordinal);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Scrub_detects_corruption_in_any_used_page()
    {
        using var replica = new Replica(new StoreLimits(Backlog: 0, Cleaning: 0, CleaningFactor: 0));
        for (var entity = 0; entity < 150; entity++)
        {
            var name = $"{entity}\0".PadRight(200, 'n');
            var data = Event(1, entity % 50 == 0 ? 70_000 : 1) with { Tags = [name] };
            replica.Apply(new AppendEvents([new(name, "w", 0, [data])]));
            replica.Apply(new SaveSnapshotPart(name, default, 0, new SnapshotHeader(1, 0, 0, "m", 1), 0, new byte[100]));
            replica.Apply(new DeleteEvents(name, entity % 2));
        }

        replica.Apply(Append("a", 0, 2000));
        replica.Commit();
        replica.Reopen();
        var steps = replica.Log.Scrub().ToList();
        var pages = new FileInfo(replica.File).Length / Schema.PageBytes;
        replica.Log.Dispose();
        var intact = File.ReadAllBytes(replica.File);

        Assert.InRange(steps.Max(), 1, 64 * Schema.PageBytes);

        // The second page is auto_vacuum's pointer map, which no query reads.
        Assert.All(Enumerable.Range(0, (int)pages).Except([1]), page =>
        {
            var bytes = intact.ToArray();
            bytes[(page * Schema.PageBytes) + 4000] ^= 1;
            File.WriteAllBytes(replica.File, bytes);
            Assert.Throws<StateDamagedException>(() => Scrubber.Scrub(replica.File).Sum());
        });
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Scrub_terminates_despite_concurrent_writes_checkpoints_and_restores()
    {
        using Replica replica = new(new StoreLimits(WriteAheadLog: 64 << 10)), leader = new();
        leader.Apply(Append("a", 0, 1000, 1000));
        replica.Restore(leader.Blocks(), 1);
        replica.Commit();

        // Each round adds more data than one scrub step reads.
        foreach (var (step, _) in replica.Log.Scrub().Index())
        {
            Assert.InRange(step, 0, 100);
            if (step % 7 == 6)
            {
                replica.Restore(leader.Blocks(), 1);
            }

            replica.Apply(Append($"{step}", 0, 400, 1000));
            replica.Commit();
        }
    }

    [Fact]
    public void Page_written_at_the_wrong_offset_is_detected_as_corruption()
    {
        using var replica = new Replica();
        replica.Apply(Append("a", 0, 100, 1000));
        replica.Commit();
        replica.Log.Dispose();
        var bytes = File.ReadAllBytes(replica.File);
        bytes.AsSpan(^(2 * Schema.PageBytes)..^Schema.PageBytes).CopyTo(bytes.AsSpan(^Schema.PageBytes..));
        File.WriteAllBytes(replica.File, bytes);

        var damage = Assert.Throws<StateDamagedException>(() => Scrubber.Scrub(replica.File).Sum());

        Assert.Contains("is a copy of page", damage.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void WAL_corruption_found_by_the_background_checkpoint_fails_subsequent_calls()
    {
        using var replica = new Replica(new StoreLimits(WriteAheadLog: 512 << 10));
        replica.Apply(MarkedWrite());
        replica.Commit();
        StateFiles.Flip(replica.Directory[Wal], Marker);
        replica.Apply(Append("b", 0, 600, 1000));
        replica.Commit();

        Assert.True(SpinWait.SpinUntil(() => Record.Exception(replica.Log.Sync) is not null, TimeSpan.FromMinutes(1)));
        Assert.Throws<StateDamagedException>(replica.Log.Sync);
        Assert.Throws<StateDamagedException>(() => replica.Apply(Append("b", 600, 1)));
        Assert.Throws<StateDamagedException>(() => replica.Log.Query(EntityCodec.Encode(new ReadEntity("b"))));
        Assert.Throws<StateDamagedException>(replica.Log.TakeSnapshot);
    }

    [Theory]
    [InlineData(false, 0.5, true)]
    [InlineData(false, 0.0, true)]
    [InlineData(true, 0.5, true)]
    [InlineData(true, 0.0, false)]
    [InlineData(true, 1.0, false)]
    [InlineData(false, 1.0, false)]
    public void WAL_truncated_before_the_checkpointed_frames_is_detected_as_corruption(
        bool isComplete, double kept, bool isDamage)
    {
        using Replica replica = new(), crashed = new();
        for (var entity = 0; entity < 10; entity++)
        {
            replica.Apply(Append($"{entity}", 0, 10, 1000));
            replica.Commit();
        }

        using (isComplete ? null : replica.Log.TakeSnapshot())
        {
            replica.Apply(Append("last", 0, 1));
            replica.Commit();
            using var checkpointer = new Database(replica.File, isReadOnly: false);
            checkpointer["PRAGMA wal_checkpoint(PASSIVE)"].Run();
        }

        var files = StateFiles.Read(replica.Directory.Path);
        files[Wal] = files[Wal][..(int)(files[Wal].Length * kept)];
        crashed.Log.Dispose();
        StateFiles.Write(crashed.Directory.Path, files);

        if (isDamage)
        {
            // Open twice: closing the database after the first failure must not allow the second open to succeed.
            Assert.Throws<StateDamagedException>(crashed.Reopen);
            Assert.Throws<StateDamagedException>(crashed.Reopen);
        }
        else
        {
            crashed.Reopen();
            Assert.Equal(replica.Blocks(), crashed.Blocks());
        }
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(false)]
    [InlineData(true)]
    public void WAL_with_spilled_pages_recovers_after_a_crash_with_or_without_the_checksum_VFS(bool isPlain)
    {
        using var replica = new Replica();
        ((SqliteRows)replica.Store.Rows).Database.Execute("PRAGMA cache_size = 4");
        for (var round = 0; round < 200; round++)
        {
            replica.Apply(Append($"{round % 20}", round / 20, 1, round % 3 == 0 ? 20_000 : 300));
        }

        replica.Commit();
        using var crashed = new Replica(prepare: directory =>
        {
            StateFiles.Write(directory, StateFiles.Read(replica.Directory.Path));
            if (isPlain)
            {
                StateFiles.RunPlain(Path.Combine(directory, Schema.FileName), "PRAGMA wal_checkpoint(TRUNCATE)");
            }
        });

        Assert.Equal(200, crashed.Applied);
        Assert.Equal(replica.Blocks(), crashed.Blocks());
        Assert.True(crashed.Log.Scrub().Sum() > 0);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Any_flipped_bit_in_the_database_header_is_detected_as_corruption()
    {
        using var replica = new Replica();
        replica.Log.Dispose();
        var intact = File.ReadAllBytes(replica.File);

        Assert.All(Enumerable.Range(0, 100 * 8), bit =>
        {
            var bytes = intact.ToArray();
            bytes[bit / 8] ^= (byte)(1 << (bit % 8));
            File.WriteAllBytes(replica.File, bytes);
            Assert.Throws<StateDamagedException>(replica.Reopen);
            replica.Log.Dispose();
        });
    }

    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(99)]
    [InlineData(PageTrailer.PageBytes)]
    public void Truncated_file_fails_to_open_without_leaking_a_file_descriptor(int length)
    {
        using var replica = new Replica();
        replica.Apply(Append("a", 0, 1));
        replica.Commit();
        replica.Log.Dispose();
        File.WriteAllBytes(replica.File, File.ReadAllBytes(replica.File)[..length]);

        Assert.Throws<StateDamagedException>(replica.Reopen);
        replica.Log.Dispose();

        Assert.DoesNotContain(
            OperatingSystem.IsLinux() ? new DirectoryInfo("/proc/self/fd").GetFileSystemInfos() : [],
            descriptor => descriptor.LinkTarget?.StartsWith(replica.Directory.Path, StringComparison.Ordinal) == true);
    }

    private static AppendEvents MarkedWrite() =>
        new([new("a", "w", 0, [Event(1) with { Payload = (byte[])[.. new byte[30_000], .. Marker, .. new byte[30_000]] }])]);
}
