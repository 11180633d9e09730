using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine.Replica;

public sealed class ReplicaFilesTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Theory]
    [InlineData(false, true, "live")]
    [InlineData(true, false, "live")]
    [InlineData(true, true, "earlier")]
    public void Quarantine_keeps_the_live_state_unless_it_is_left_over_from_an_earlier_repair(
        bool isMarked, bool hasQuarantine, string kept)
    {
        var files = new ReplicaFiles(_directory.Path);
        Directory.CreateDirectory(_directory["state", "live"]);
        if (hasQuarantine)
        {
            Directory.CreateDirectory(_directory[ReplicaFiles.Quarantine, "state", "earlier"]);
        }

        files.WriteMarks(ReplicaMarks.None with { IsQuarantined = isMarked });
        var target = files.QuarantineState(files.ReadMarks());

        Assert.Equal(kept, Path.GetFileName(Assert.Single(Directory.GetDirectories(target))));
        Assert.Equal((true, false), (files.ReadMarks().IsQuarantined, Directory.Exists(_directory["state"])));
    }

    [Fact]
    public void Integrity_flags_round_trip_and_a_corrupt_flags_file_marks_the_state_as_a_copy()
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
