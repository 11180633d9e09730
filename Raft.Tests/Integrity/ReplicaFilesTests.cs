using Raft.Actors.Integrity;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Integrity;

public sealed class ReplicaFilesTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void Marks_are_read_back_and_any_damage_makes_them_those_of_a_copy()
    {
        var files = new ReplicaFiles(_directory["n1"]);
        var marks = new ReplicaMarks(false, new StateIsolated("why", 7) { Term = 2, Journal = new JournalIdentity(3) }, true);
        Assert.Equal(ReplicaMarks.None, files.ReadMarks());
        files.WriteMarks(marks);
        Assert.Equal(marks, files.ReadMarks());
        var bytes = File.ReadAllBytes(_directory["n1", "marks"]);

        var flipped = Enumerable.Range(0, 8 * bytes.Length).Select(bit =>
            bytes.Select((octet, index) => index == bit / 8 ? (byte)(octet ^ (1 << (bit % 8))) : octet).ToArray());
        Assert.All(flipped.Concat(Enumerable.Range(0, bytes.Length).Select(length => bytes[..length])), damaged =>
        {
            File.WriteAllBytes(_directory["n1", "marks"], damaged);
            Assert.Equal(ReplicaMarks.None with { IsCopy = true }, files.ReadMarks());
        });
    }
}
