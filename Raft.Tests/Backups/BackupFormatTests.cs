using System.Security.Cryptography;
using System.Text;
using System.Text.RegularExpressions;
using Raft.Actors.Client;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Storage.Restore;
using Raft.Actors.Storage.Snapshots;
using Raft.Backups;

namespace Raft.Tests.Backups;

/// <summary>Tests the parts of a backup that need no cluster.</summary>
public sealed class BackupFormatTests
{
    private static readonly byte[] Block = [6, 2, 4];
    private static readonly BlockDigest Digest = default(BlockDigest).Add(Block);

    private static readonly BackupManifest Manifest = new(
        Guid.Empty, DateTimeOffset.UnixEpoch, DateTimeOffset.UnixEpoch,
        [new("g", new(1, 2, 3, Digest.Bytes, Digest.Checksum))]);

    [Fact]
    public async Task Every_truncation_and_every_flipped_bit_is_detected()
    {
        var backup = await WriteAsync();
        Assert.Equal(Manifest.Groups[0].Part, (await BackupClient.VerifyAsync(new MemoryStream(backup))).Groups[0].Part);
        await AssertInvalidAsync([.. backup, 0]);
        for (var position = 0; position < backup.Length; position++)
        {
            await AssertInvalidAsync(backup[..position]);
            await AssertInvalidAsync(
                [.. backup[..position], (byte)(backup[position] ^ (1 << (position % 8))), .. backup[(position + 1)..]]);
        }

        static Task AssertInvalidAsync(byte[] bytes) =>
            Assert.ThrowsAsync<InvalidDataException>(() => BackupClient.VerifyAsync(new MemoryStream(bytes)));
    }

    [Theory]
    [InlineData("""groups":.*""", """groups":[]}""")]
    [InlineData("""groups":.*""", """groups":[null]}""")]
    [InlineData("""groups":.*""", """groups":null}""")]
    [InlineData("part", "other")]
    [InlineData("""part":[^}]*}""", """part":null""")]
    [InlineData("""number":1""", """number":0""")]
    [InlineData("""number":1""", """number":2""")]
    [InlineData("""bytes":""", """bytes":1""")]
    [InlineData("00000000-", "11111111-")]
    public async Task Backup_whose_manifest_is_malformed_or_lists_missing_data_is_invalid(string pattern, string replacement)
    {
        var manifest = Regex.Replace(Encoding.UTF8.GetString(BackupFormat.Write(Manifest)), pattern, replacement);
        var backup = new MemoryStream(await WriteAsync(Encoding.UTF8.GetBytes(manifest)));

        await Assert.ThrowsAsync<InvalidDataException>(() => BackupClient.VerifyAsync(backup));
    }

    [Fact]
    public async Task Backup_of_an_earlier_format_version_is_refused()
    {
        var backup = await WriteAsync();
        backup[BackupRecords.Magic.Length - 1] = 2;

        var refusal = await Assert.ThrowsAsync<InvalidDataException>(() => BackupClient.VerifyAsync(new MemoryStream(backup)));

        Assert.Contains("in format 2 was written by an earlier version", refusal.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Backup_format_never_changes() =>
        Assert.Equal("3E9B2F7DD712E535", Convert.ToHexString(SHA256.HashData(await WriteAsync()))[..16]);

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

    private static async Task<byte[]> WriteAsync(byte[]? manifest = null)
    {
        var stream = new MemoryStream();
        var writer = new BackupWriter(stream);
        await writer.WriteAsync(RecordKind.Header, BackupFormat.Write(Manifest.Id), default);
        await writer.WriteAsync(RecordKind.Part, default, default);
        await writer.WriteAsync(RecordKind.Block, Block, default);
        await writer.WriteAsync(RecordKind.Manifest, manifest ?? BackupFormat.Write(Manifest), default);
        return stream.ToArray();
    }
}
