using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Raft.Actors.Client;
using Raft.Actors.Protocol.Serialization;
using Raft.Actors.Storage.Restore;
using Raft.Actors.Storage.Snapshots;
using Raft.Backups;
using Raft.Partitions.Messages;
using Raft.Partitions.StateMachine;
using Raft.Tests.Infrastructure;
using Raft.Tests.Partitions;

namespace Raft.Tests.Hosting.Backups;

/// <summary>Tests the parts of a backup that need no cluster.</summary>
public sealed class BackupFormatTests
{
    private static readonly byte[] Block = SlotImage.Head(6, new(2, 4));
    private static readonly BlockDigest Digest = default(BlockDigest).Add(Block);

    private static readonly BackupManifest Manifest = new(
        Guid.Empty, DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch,
        [new("g", BackupGroupKind.Entities, [new(1, 2, 3, Digest.Bytes, Digest.Checksum) { Slot = 6 }])]);

    [Fact]
    public async Task Every_truncation_and_every_flipped_bit_is_detected()
    {
        var archive = await WriteAsync();
        Assert.Equal(Manifest.Groups[0].Parts[0], (await BackupClient.VerifyAsync(new MemoryStream(archive))).Groups[0].Parts[0]);
        await AssertInvalidAsync([.. archive, 0]);
        for (var position = 0; position < archive.Length; position++)
        {
            await AssertInvalidAsync(archive[..position]);
            await AssertInvalidAsync(
                [.. archive[..position], (byte)(archive[position] ^ (1 << (position % 8))), .. archive[(position + 1)..]]);
        }

        static Task AssertInvalidAsync(byte[] bytes) =>
            Assert.ThrowsAsync<InvalidDataException>(() => BackupClient.VerifyAsync(new MemoryStream(bytes)));
    }

    [Theory]
    [InlineData("""groups":.*""", """groups":[]}""")]
    [InlineData("""groups":.*""", """groups":[null]}""")]
    [InlineData("""groups":.*""", """groups":null}""")]
    [InlineData("""parts":[^]]*""", """parts":[""")]
    [InlineData("""parts":[^]]*""", """parts":[null""")]
    [InlineData("""number":1""", """number":0""")]
    [InlineData("""number":1""", """number":2""")]
    [InlineData("""bytes":""", """bytes":1""")]
    [InlineData("""slot":6""", """slot":-6""")]
    [InlineData("Entities", "Partitioned")]
    [InlineData("Entities", "Unpartitioned")]
    [InlineData("00000000-", "11111111-")]
    public async Task Archive_whose_manifest_is_malformed_or_lists_missing_data_is_invalid(string pattern, string replacement)
    {
        var manifest = Regex.Replace(Encoding.UTF8.GetString(ArchiveFormat.Write(Manifest)), pattern, replacement);
        var archive = new MemoryStream(await WriteAsync(Encoding.UTF8.GetBytes(manifest)));

        await Assert.ThrowsAsync<InvalidDataException>(() => BackupClient.VerifyAsync(archive));
    }

    [Fact]
    public async Task Archive_format_never_changes() =>
        Assert.Equal("8E57B7EB80BC2EC6", Convert.ToHexString(SHA256.HashData(await WriteAsync()))[..16]);

    [Theory]
    [InlineData(0, 0)]
    [InlineData(6, 0)]
    [InlineData(0, 7)]
    [InlineData(6, 1)]
    [InlineData(1000, 3_000_001)]
    public void Concatenated_checksums_equal_the_checksum_of_the_concatenation(int first, int second)
    {
        var bytes = new byte[first + second];
        new Random(1).NextBytes(bytes);

        Assert.Equal(
            Crc32C.Of(bytes), Crc32C.Concatenate(Crc32C.Of(bytes.AsSpan(..first)), Crc32C.Of(bytes.AsSpan(first..)), second));
    }

    [Fact]
    public async Task Upload_resends_the_steps_behind_an_ignored_one_and_then_pipelines_again()
    {
        var (window, sent, accepted) = (new UploadWindow(4), new List<int>(), 0);
        foreach (var step in Enumerable.Range(0, 12))
        {
            Assert.True(await window.SendAsync(() =>
            {
                accepted += step == accepted && (step != 2 || sent.Contains(2)) ? 1 : 0;
                sent.Add(step);
                return Task.FromResult(accepted > step);
            }));
        }

        Assert.True(await window.DrainAsync());
        Assert.Equal([0, 1, 2, 3, 4, 5, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11], sent);
    }

    [Fact]
    public void Frozen_slot_is_not_backed_up()
    {
        var partition = Open(1, 2, 3);
        partition.Apply(new Command(2, 1, PartitionJson.Write<PartitionCommand>(new FreezeSlots(7, [2])), null, default, 0));

        using var backup = partition.TakeBackup(SlotImage.Select([1, 2, 4]), index: 2, logTime: 0);

        Assert.Equal([1], backup.Blocks().Select(static block => SlotEnvelope.SlotOf(block.Span)).OfType<int>().Distinct());
    }

    [Fact]
    public void Restored_slot_continues_from_its_index_and_log_time_in_the_backup()
    {
        var clocks = new List<(long, long)>();
        var target = new PartitionMachine(() => new ClockRecorder(clocks), new PayloadCodec([]));
        target.Apply(new Command(1, 1, PartitionJson.Write<PartitionCommand>(new OpenPartition([1, 2])), null, default, 0));
        using (var backup = Open(1).TakeBackup(SlotImage.Select([1]), index: 5000, logTime: 7000))
        using (var restore = target.BeginRestore())
        {
            backup.Blocks().Select(static block => block.ToArray()).ToList().ForEach(block => restore.Add(block));
            restore.Complete();
        }

        new Epoch(EpochCause.Restore, Revision: 2, Timestamp: 5, LogTime: 10) { Index = 2 }.StartIn(target);
        target.Apply(new Command(3, 1, default, null, SlotEnvelope.Wrap(1, []), 0) { LogTime = 11 });
        target.Apply(new Command(4, 1, default, null, SlotEnvelope.Wrap(2, []), Timestamp: 9) { LogTime = 12 });

        // Slot 2 is new, and starts from the clock.
        Assert.Equal([(5002, 7001), (9001, 12)], clocks);
    }

    [Fact]
    public void Prepared_slot_is_outdated_once_a_command_creates_its_state()
    {
        var target = new PartitionMachine(static () => new ClockRecorder([]), new PayloadCodec([]));
        target.Apply(new Command(1, 1, PartitionJson.Write<PartitionCommand>(new OpenPartition([1])), null, default, 0));
        using var backup = target.TakeBackup(SlotImage.Select([1]), index: 1, logTime: 0);
        using var restore = (IPartialRestore)target.BeginRestore();
        backup.Blocks().ToList().ForEach(restore.Add);
        Assert.False(restore.IsOutdated);

        target.Apply(new Command(2, 1, default, null, SlotEnvelope.Wrap(1, []), 0));

        Assert.True(restore.IsOutdated);
    }

    private static PartitionMachine Open(params ImmutableArray<int> slots)
    {
        var partition = new PartitionMachine(static () => new Notebook(), new PayloadCodec([]));
        partition.Apply(new Command(1, 1, PartitionJson.Write<PartitionCommand>(new OpenPartition(slots)), null, default, 0));
        return partition;
    }

    private static async Task<byte[]> WriteAsync(byte[]? manifest = null)
    {
        var stream = new MemoryStream();
        var writer = new ArchiveWriter(stream);
        await writer.WriteAsync(RecordKind.Header, ArchiveFormat.Write(Manifest.Id), default);
        await writer.WriteAsync(RecordKind.Part, default, default);
        await writer.WriteAsync(RecordKind.Block, Block, default);
        await writer.WriteAsync(RecordKind.Manifest, manifest ?? ArchiveFormat.Write(Manifest), default);
        return stream.ToArray();
    }

    private sealed class ClockRecorder(List<(long, long)> clocks) : IStateMachine
    {
        public object? Apply(in Command command)
        {
            clocks.Add((command.Index, command.LogTime));
            return null;
        }

        public object? Query(object query) => null;

        public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(Array.Empty<string>());

        public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<string[]>(static _ => { });
    }
}
