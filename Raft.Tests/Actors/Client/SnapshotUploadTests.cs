using Raft.Actors.Client;

namespace Raft.Tests.Actors.Client;

public sealed class SnapshotUploadTests
{
    private static readonly byte[] Content = [.. Enumerable.Range(0, 210).Select(static i => (byte)i)];

    private readonly List<RestoreBlock> _sent = [];

    [Theory]
    [InlineData(0, new long[] { 0, 100, 200 })]
    [InlineData(105, new long[] { 105, 205 })]
    [InlineData(210, new long[0])]
    public async Task Upload_sends_the_bytes_that_the_group_lacks_in_chunks(int uploaded, long[] offsets)
    {
        Assert.True(await SendAsync(uploaded));

        Assert.Equal(offsets, _sent.Select(static block => block.Offset));
        Assert.Equal(Content[uploaded..], _sent.SelectMany(static block => block.Bytes.ToArray()));
    }

    [Fact]
    public async Task Content_of_another_length_than_declared_is_not_completed()
    {
        Assert.False(await SendAsync(bytes: 211));
        await Assert.ThrowsAsync<InvalidDataException>(() => SendAsync(bytes: 209));
    }

    [Fact]
    public async Task Upload_fails_if_the_group_reports_fewer_bytes_than_were_sent() =>
        Assert.Equal(RaftOutcome.NotDone, (await Assert.ThrowsAsync<RaftRequestException>(() => SendAsync(skew: -1))).Outcome);

    [Fact]
    public async Task Upload_succeeds_if_a_concurrent_upload_of_the_same_snapshot_is_ahead() =>
        Assert.True(await SendAsync(skew: 7));

    private async Task<bool> SendAsync(int uploaded = 0, int bytes = 210, int skew = 0)
    {
        var upload = new SnapshotUpload(new RestoreBegun(4, uploaded), bytes, chunkBytes: 100, block =>
        {
            _sent.Add(block);
            return Task.FromResult(new RestoreBlockAccepted(4, block.Offset + block.Bytes.Length + skew));
        });
        foreach (var bytesOfBlock in Content.Chunk(33))
        {
            await upload.WriteAsync(bytesOfBlock);
        }

        return upload.IsComplete;
    }
}
