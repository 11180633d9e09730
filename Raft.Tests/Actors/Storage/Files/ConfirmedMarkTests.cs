using Raft.Actors.Storage.Files;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Storage.Files;

/// <summary>Tests the file that records a lower bound for the journal's last acknowledged sequence number.</summary>
public sealed class ConfirmedMarkTests : IDisposable
{
    private const string PersistenceId = "raft/kv/n1";

    private readonly TemporaryDirectory _directory = new();

    private string Path => _directory[ConfirmedMark.FileName];

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void Mark_returns_the_last_recorded_sequence_number()
    {
        Assert.Equal(0, ConfirmedMark.Read(LocalFileSystem.Instance, _directory.Path, PersistenceId));
        using var mark = ConfirmedMark.Create(LocalFileSystem.Instance, _directory.Path, PersistenceId, 3);
        Assert.Equal(3, ConfirmedMark.Read(LocalFileSystem.Instance, _directory.Path, PersistenceId));
        foreach (var last in (long[])[4, 4, 10, 9, 123456])
        {
            mark.Record(last);
        }

        Assert.Equal(123456, ConfirmedMark.Read(LocalFileSystem.Instance, _directory.Path, PersistenceId));
        mark.RecordAndSync(123457);
        Assert.Equal(123457, ConfirmedMark.Read(LocalFileSystem.Instance, _directory.Path, PersistenceId));
        Assert.Equal(0, ConfirmedMark.Read(LocalFileSystem.Instance, _directory.Path, "raft/kv/n2"));
    }

    /// <summary>
    /// A recorded sequence number above that of the last acknowledged event would prevent a healthy server from starting.
    /// </summary>
    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Corrupt_mark_never_exceeds_the_recorded_sequence_number()
    {
        using (var mark = ConfirmedMark.Create(LocalFileSystem.Instance, _directory.Path, PersistenceId, 1234))
        {
            mark.Record(5678);
        }

        var original = File.ReadAllBytes(Path);
        for (var bit = 0; bit < 8 * original.Length; bit++)
        {
            byte[] damaged = [.. original];
            damaged[bit / 8] ^= (byte)(1 << (bit % 8));
            FileContent.Replace(Path, damaged);
            Assert.Contains(ConfirmedMark.Read(LocalFileSystem.Instance, _directory.Path, PersistenceId), (long[])[1234, 5678]);
        }

        for (var length = 0; length < original.Length; length++)
        {
            FileContent.Replace(Path, original[..length]);
            Assert.InRange(ConfirmedMark.Read(LocalFileSystem.Instance, _directory.Path, PersistenceId), 0, 5678);
        }
    }
}
