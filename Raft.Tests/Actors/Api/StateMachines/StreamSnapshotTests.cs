namespace Raft.Tests.Actors.Api.StateMachines;

public sealed class StreamSnapshotTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(64 * 1024)]
    [InlineData(200_001)]
    public void Bytes_round_trip_through_StreamSnapshot_and_StreamRestore(int length)
    {
        var written = new byte[length];
        new Random(length).NextBytes(written);
        byte[]? read = null;
        using var snapshot = new StreamSnapshot(stream => stream.Write(written));
        using var restore = new StreamRestore(stream =>
        {
            var copy = new MemoryStream();
            stream.CopyTo(copy);
            return () => read = copy.ToArray();
        });

        foreach (var block in snapshot.Blocks())
        {
            Assert.InRange(block.Length, 1, IStateMachineSnapshot.MaxBlockBytes);
            restore.Add(block);
        }

        Assert.Null(read);
        restore.Complete();
        Assert.Equal(written, read);
    }
}
