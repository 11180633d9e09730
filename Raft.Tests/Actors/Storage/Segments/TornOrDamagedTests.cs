using Raft.Actors.Storage.Segments;
using Raft.Simulation.Storage;
using Raft.TestKit.World;

namespace Raft.Tests.Actors.Storage.Segments;

/// <summary>Tests that recovery tells a torn write from a flipped bit, with values that imitate unwritten sectors.</summary>
public sealed class TornOrDamagedTests
{
    private const int Sector = TornWrite.SectorBytes;

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Torn_write_never_stops_a_start_and_is_reported_if_it_left_anything(bool isReused)
    {
        var reported = 0;
        for (ulong seed = 0; seed < 600; seed++)
        {
            var disk = new Disk(seed, isReused);
            var batch = disk.DrawBatch();
            var isAcknowledged = disk.TryAppendUntilPowerFails(batch);

            using var log = disk.Open();
            var recovered = Disk.Read(log);
            var least = disk.Acknowledged.Count + (isAcknowledged ? batch.Length : 0);
            Assert.InRange(recovered.Count, least, disk.Acknowledged.Count + batch.Length);
            Assert.Equal(disk.Acknowledged.Concat(batch).Take(recovered.Count), recovered);
            Assert.False(isAcknowledged && log.DroppedWrite is not null, $"seed {seed}: {log.DroppedWrite}");
            reported += log.DroppedWrite is null ? 0 : 1;
        }

        Assert.InRange(reported, 50, 550);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Flipped_bit_in_the_last_write_is_damage_and_never_dropped_as_torn(bool isReused)
    {
        for (ulong seed = 0; seed < 400; seed++)
        {
            var disk = new Disk(seed, isReused);
            var start = disk.End;
            disk.Append(disk.DrawBatch());
            foreach (var (offset, bit) in disk.DrawBits(start))
            {
                disk.Flip(offset, bit);
                var failure = Record.Exception(() => disk.OpenReadOnly().Dispose());
                Assert.True(failure is not null && JournalDamage.IsCauseOf(failure), $"seed {seed}, byte {offset}: {failure}");
                disk.Flip(offset, bit);
            }
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Write_of_an_ordinary_value_takes_one_sync(bool isReused)
    {
        var disk = new Disk(seed: 1, isReused);

        Assert.Equal(1, disk.CountSyncs(() => disk.Append([[.. Enumerable.Repeat((byte)'a', 3001)]])));
    }

    /// <summary>A log on a simulated disk, with one acknowledged write in its newest segment.</summary>
    private sealed class Disk
    {
        private const string Folder = "/data";
        private const string Id = "raft/kv/n1";
        private const int SegmentBytes = 40_000;

        private readonly SeededRandom _random;
        private readonly SimulatedFileSystem _files;
        private readonly SegmentedLog _log;

        public Disk(ulong seed, bool isReused)
        {
            _random = SeededRandom.Stream(seed, "values");
            _files = new SimulatedFileSystem(SeededRandom.Stream(seed, "disk"));
            _files.CreateDirectory(Folder);
            _files.WriteBack();
            _log = Open();
            if (isReused)
            {
                // The next write begins the third segment, in the first one's file.
                Append([DrawRandom(SegmentBytes)]);
                _log.DeleteTo(1);
                Append([DrawRandom(SegmentBytes)]);
            }

            // Often the next header crosses into another sector, or the write goes beyond the old file's end.
            Append([DrawRandom(1)]);
            var gap = _random.Pick(1, 2, 4, 9, 23, 24, Sector, 1 + _random.Next(Sector));
            var length = (2 * Sector) - gap - (int)((End + RecordHeader.Size) % Sector);
            Append([DrawRandom(length + (_random.Chance(0.3) ? 73 * Sector : 0))]);
            Acknowledged = Read(_log);
            Assert.Equal(isReused, Newest.Header.IsReused);
        }

        public List<byte[]> Acknowledged { get; }

        public long End => Newest.End;

        private SegmentExtent Newest => _log.Extents()[^1];

        public static List<byte[]> Read(SegmentedLog log) =>
            [.. log.Read(1, long.MaxValue).Select(static record => record.Body.ToArray())];

        public SegmentedLog Open() => SegmentedLog.Open(_files, Folder, Id, SegmentBytes, confirmed: 0);

        public SegmentedLog OpenReadOnly() => SegmentedLog.OpenReadOnly(_files, Folder, Id, confirmed: 0);

        public void Append(byte[][] batch) =>
            _log.Append(_log.LastSequenceNr + 1, Array.ConvertAll(batch, static body => new EventBody(default, body)));

        public int CountSyncs(Action action)
        {
            var syncs = 0;
            _files.ChooseFault = (operation, _) =>
            {
                syncs += operation == FileOperation.Sync ? 1 : 0;
                return FileFault.None;
            };
            action();
            return syncs;
        }

        /// <summary>Fails the power before one of the write's syncs, or after all. Any unsynced sector may be kept.</summary>
        public bool TryAppendUntilPowerFails(byte[][] batch)
        {
            var syncsLeft = _random.Pick(0, 0, 1, 2);
            _files.ChooseFault = (operation, _) =>
                operation == FileOperation.Sync && syncsLeft-- == 0 ? FileFault.Crash : FileFault.None;
            var failure = Record.Exception(() => Append(batch));
            Assert.Equal(_files.IsCrashed, failure is not null);
            _files.ChooseFault = static (_, _) => FileFault.None;
            _files.LosePower(_random.Pick(0.2, 0.5, 0.9));
            _files.Restart();
            return failure is null;
        }

        /// <summary>Draws values that are placed for the end of the newest segment.</summary>
        public byte[][] DrawBatch()
        {
            var batch = new byte[_random.Pick(1, 1, 2, 3)][];
            var offset = End;
            for (var i = 0; i < batch.Length; i++)
            {
                offset += RecordHeader.Size;
                var toLastBytes = (3 * Sector) - _random.Next(4) - (int)(offset % Sector);
                batch[i] = DrawValue(offset, _random.Pick(256, 1024, 1025, 2048, toLastBytes, toLastBytes, _random.Next(3000)));
                offset += batch[i].Length;
            }

            return batch;
        }

        /// <summary>Draws bits of a write: in its first header, anywhere, and each that is alone in a sector.</summary>
        public IEnumerable<(long Offset, int Bit)> DrawBits(long start)
        {
            var stored = ReadStored(start, (int)(End - start));
            var unwritten = ReadUnwritten(start, stored.Length);
            var unmasked = ReadStored(start, stored.Length);
            Newest.Header.ToggleMask(unmasked, start);
            var lone = Enumerable.Range(0, stored.Length).GroupBy(at => (start + at) / Sector)
                .Select(sector => sector.Where(at => stored[at] != unwritten[at]).ToList())
                .Where(static differing => differing.Count == 1)
                .Select(static differing => differing[0])
                .Select(at => (start + at, int.TrailingZeroCount(stored[at] ^ unwritten[at])));
            var lastOfSector = Enumerable.Range(0, stored.Length).Where(at => (start + at + 1) % Sector == 0 && unmasked[at] != 0)
                .Select(at => (start + at, int.TrailingZeroCount(unmasked[at])));
            return
            [
                .. lone, .. lastOfSector, (start + _random.Next(RecordHeader.Size), _random.Next(8)),
                (_random.Between(start, End - 1), _random.Next(8)), (End - 1, _random.Next(8)),
            ];
        }

        public void Flip(long offset, int bit) =>
            _files.FindFile(Newest.Path)!.Corrupt([(byte)(ReadStored(offset, 1)[0] ^ (1 << bit))], offset);

        private byte[] DrawValue(long offset, int length)
        {
            var (mask, unwritten) = (new byte[length], ReadUnwritten(offset, length));
            Newest.Header.ToggleMask(mask, offset);
            var storedAsUnwritten = unwritten.ToArray();
            Newest.Header.ToggleMask(storedAsUnwritten, offset);
            byte[] ones = [.. Enumerable.Repeat(byte.MaxValue, length)];
            var value = _random.Pick(new byte[length], ones, mask, unwritten, storedAsUnwritten, DrawRandom(length));
            for (var at = _random.Next(Sector); _random.Chance(0.6) && at < length; at += Sector)
            {
                value[at] ^= (byte)(1 << _random.Next(8));
            }

            return value;
        }

        private byte[] DrawRandom(int length) => Array.ConvertAll(new byte[length], _ => (byte)_random.NextBits());

        private byte[] ReadUnwritten(long offset, int length)
        {
            var bytes = new byte[length];
            var old = _files.FindFile(Newest.Path)!.OldContent;
            old.AsSpan((int)Math.Min(offset, old.Length)..(int)Math.Min(offset + length, old.Length)).CopyTo(bytes);
            return bytes;
        }

        private byte[] ReadStored(long offset, int length)
        {
            var bytes = new byte[length];
            _files.FindFile(Newest.Path)!.Read(bytes, offset);
            return bytes;
        }
    }
}
