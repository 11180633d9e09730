using Raft.Actors.Client;

namespace Raft.Tests.Snapshots;

public sealed class SnapshotUploadTests
{
    private const int ChunkSize = SnapshotUpload.ChunkBytes;

    private readonly byte[] _content = [.. Enumerable.Range(0, (2 * ChunkSize) + 10).Select(static i => (byte)(i % 251))];
    private readonly List<IRaftRequest> _steps = [];

    [Fact]
    public async Task Snapshot_is_uploaded_in_chunks_and_then_completed()
    {
        var response = await SendAsync(new GroupStub());

        Assert.Equal(new SnapshotRestored(9, 2, 100), response);
        Assert.Equal(new BeginRestore(_content.Length, 77), _steps[0]);
        Assert.Equal([(0L, ChunkSize), (ChunkSize, ChunkSize), (2L * ChunkSize, 10)], Extents());
        Assert.Equal(_content, Blocks().SelectMany(static block => block.Bytes.ToArray()));
        Assert.Equal(new CompleteRestore(4), _steps[^1]);
    }

    [Fact]
    public async Task Upload_resumes_after_the_bytes_sent_by_an_earlier_attempt()
    {
        await SendAsync(new GroupStub { InitialOffset = ChunkSize + 5 });

        Assert.Equal([(ChunkSize + 5L, ChunkSize), ((2L * ChunkSize) + 5, 5)], Extents());
        Assert.Equal(_content[(ChunkSize + 5)..], Blocks().SelectMany(static block => block.Bytes.ToArray()));
    }

    [Fact]
    public async Task Empty_snapshot_sends_no_chunks()
    {
        await SendAsync(new GroupStub(), bytes: 0);

        Assert.Equal([new BeginRestore(0, 77), new CompleteRestore(4)], _steps);
    }

    [Fact]
    public async Task Upload_stops_at_the_first_rejected_step()
    {
        var refusal = new RestoreRefused("another restore is in progress", Outcome.NotDone);

        Assert.Same(refusal, await SendAsync(new GroupStub { Refusal = (0, refusal) }));
        Assert.Single(_steps);

        _steps.Clear();
        Assert.Same(refusal, await SendAsync(new GroupStub { Refusal = (2, refusal) }));
        Assert.Equal(3, _steps.Count);
    }

    [Fact]
    public async Task Truncated_snapshot_is_not_completed()
    {
        await Assert.ThrowsAsync<EndOfStreamException>(() => SendAsync(new GroupStub(), bytes: _content.Length + 1));

        Assert.DoesNotContain(_steps, static step => step is CompleteRestore);
    }

    [Fact]
    public async Task Upload_fails_if_the_group_reports_fewer_bytes_than_were_sent()
    {
        var error = await Assert.ThrowsAsync<RaftRequestException>(() => SendAsync(new GroupStub { OffsetSkew = -1 }));

        Assert.Equal(Outcome.NotDone, error.Outcome);
        Assert.Contains($"only up to byte {ChunkSize - 1}, not up to {ChunkSize}", error.Message, StringComparison.Ordinal);
        Assert.DoesNotContain(_steps, static step => step is CompleteRestore);
    }

    [Fact]
    public async Task Upload_succeeds_if_a_concurrent_upload_of_the_same_snapshot_is_ahead() =>
        Assert.IsType<SnapshotRestored>(await SendAsync(new GroupStub { OffsetSkew = 7 }));

    private IEnumerable<RestoreBlock> Blocks() => _steps.OfType<RestoreBlock>();

    private IEnumerable<(long Offset, int Bytes)> Extents() =>
        Blocks().Select(static block => (block.Offset, block.Bytes.Length));

    private async Task<IRaftReply> SendAsync(GroupStub group, long? bytes = null)
    {
        using var content = new MemoryStream(_content);
        return await SnapshotUpload.SendAsync(
            content.ReadExactlyAsync,
            bytes ?? _content.Length,
            77,
            step =>
            {
                _steps.Add(step);
                return Task.FromResult(group.Respond(step, _steps.Count - 1));
            },
            static reply => reply);
    }

    private sealed record GroupStub
    {
        public long InitialOffset { get; init; }

        public int OffsetSkew { get; init; }

        public (int Step, IRaftReply Response)? Refusal { get; init; }

        public IRaftReply Respond(IRaftRequest step, int number) => step switch
        {
            _ when Refusal is { } refusal && refusal.Step == number => refusal.Response,
            BeginRestore => new RestoreBegun(4, InitialOffset),
            RestoreBlock block => new RestoreBlockAccepted(4, block.Offset + block.Bytes.Length + OffsetSkew),
            _ => new SnapshotRestored(9, 2, 100),
        };
    }
}
