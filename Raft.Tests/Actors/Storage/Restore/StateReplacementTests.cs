using System.Text;
using CsCheck;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.Storage.Restore;
using Raft.Actors.Storage.Snapshots;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Storage.Restore;

/// <summary>Tests how the log entries of a manual snapshot restore (begin, blocks, complete) are applied.</summary>
public sealed class StateReplacementTests : IDisposable
{
    private static readonly byte[] Content =
        [.. SnapshotFrames.Write([Bytes("library")], [], [Bytes("one"), Bytes("two")]).SelectMany(
            static chunk => chunk.ToArray())];

    private static readonly BeginRestore Begin = new(Content.Length, Crc32C.Of(Content));

    private readonly Machine _machine = new();
    private StateReplacement _replacement = NewReplacement();
    private long _index;

    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Restore_completes_once_despite_any_block_sizes_retries_and_snapshots() =>
        Gen.Select(Gen.Int[1, 50].Array[1, 60], Gen.Int[0, 3].Array[60]).TryEach((lengths, disturbances) =>
        {
            var test = new StateReplacementTests();
            var begun = (RestoreBegun)test.ApplyStep(Begin);
            var offset = 0;
            for (var i = 0; offset < Content.Length; i++)
            {
                var length = Math.Min(lengths[i % lengths.Length], Content.Length - offset);
                var block = new RestoreBlock(begun.RestoreId, offset, Content.AsMemory(offset, length));
                offset += length;
                Assert.Equal(new RestoreBlockAccepted(begun.RestoreId, offset), test.ApplyStep(block));
                switch (disturbances[i % disturbances.Length])
                {
                    case 1:
                        Assert.Equal(new RestoreBlockAccepted(begun.RestoreId, offset), test.ApplyStep(block));
                        break;
                    case 2:
                        Assert.Equal(new RestoreBegun(begun.RestoreId, offset), test.ApplyStep(Begin));
                        break;
                    case 3:
                        test.SnapshotAndReload();
                        break;
                }
            }

            var restored = Assert.IsType<SnapshotRestored>(test.Complete(begun.RestoreId));
            test.SnapshotAndReload();
            Assert.Equal(restored, test.Complete(begun.RestoreId));
            Assert.Equal(["one", "two"], test._machine.State);
            Assert.Equal((1, 0), (test._machine.Restores, test._replacement.Bytes));
        });

    [Fact]
    public void Idle_restore_is_abandoned_so_that_another_can_start()
    {
        var first = (RestoreBegun)ApplyStep(Begin);
        ApplyStep(new RestoreBlock(first.RestoreId, 0, Content), time: 1000);
        Assert.IsType<RestoreRefused>(ApplyStep(new BeginRestore(7, 7), time: 1000 + StateReplacement.IdleTimeoutMilliseconds));
        Assert.Equal(Content.Length, _replacement.Bytes);

        var second = Assert.IsType<RestoreBegun>(
            ApplyStep(new BeginRestore(7, 7), time: 1001 + StateReplacement.IdleTimeoutMilliseconds));

        Assert.Equal(0, _replacement.Bytes);
        Assert.Equal(RaftOutcome.NotDone, Assert.IsType<RestoreRefused>(Complete(first.RestoreId)).Outcome);
        Assert.NotEqual(first.RestoreId, second.RestoreId);
        Assert.Equal(0, _machine.Restores);
    }

    [Fact]
    public void Outcome_of_a_restore_is_unknown_after_a_later_one_completes()
    {
        var first = (RestoreBegun)ApplyStep(Begin);
        ApplyStep(new RestoreBlock(first.RestoreId, 0, Content));
        Complete(first.RestoreId);
        var second = (RestoreBegun)ApplyStep(Begin);
        ApplyStep(new RestoreBlock(second.RestoreId, 0, Content));
        Complete(second.RestoreId);

        Assert.Equal(RaftOutcome.Unknown, Assert.IsType<RestoreRefused>(Complete(first.RestoreId)).Outcome);
        Assert.Equal(2, _machine.Restores);
    }

    [Fact]
    public void Block_that_exceeds_the_declared_size_is_ignored()
    {
        var begun = (RestoreBegun)ApplyStep(Begin);

        Assert.Equal(
            new RestoreBlockAccepted(begun.RestoreId, 0),
            ApplyStep(new RestoreBlock(begun.RestoreId, 0, new byte[Content.Length + 1])));
    }

    [Fact]
    public void Restore_not_validated_by_a_leader_is_not_completed()
    {
        var begun = (RestoreBegun)ApplyStep(Begin);
        ApplyStep(new RestoreBlock(begun.RestoreId, 0, Content));

        Assert.IsType<RestoreRefused>(
            _replacement.Complete(Entry(new CompleteRestore(begun.RestoreId)), () => _machine.BeginRestore()));
        Assert.Equal(0, _machine.Restores);
        Assert.IsType<SnapshotRestored>(Complete(begun.RestoreId));
    }

    [Fact]
    public void Restore_validation_reports_errors_without_changing_the_state()
    {
        var begun = (RestoreBegun)ApplyStep(Begin);
        Assert.IsType<Unavailable>(Check(begun.RestoreId, _machine.BeginRestore).Response);
        ApplyStep(new RestoreBlock(begun.RestoreId, 0, Content));

        Assert.Equal(new(begun.RestoreId, null, IsValidated: true), Check(begun.RestoreId, _machine.BeginRestore));
        _replacement.DiscardPrepared();
        var refused = Check(begun.RestoreId, static () => new StreamRestore(static _ => throw new InvalidDataException("bad")));

        Assert.Contains("bad", Assert.IsType<RestoreRefused>(refused.Response).Reason, StringComparison.Ordinal);
        Assert.False(refused.IsValidated);
        Assert.Equal(0, _machine.Restores);
        Assert.Equal(new(99, null, IsValidated: false), Check(99, _machine.BeginRestore));
    }

    [Fact]
    public void Upload_ends_when_it_is_cancelled_or_expires()
    {
        var begun = (RestoreBegun)ApplyStep(Begin);
        ApplyStep(new CancelRestore(begun.RestoreId + 1), time: StateReplacement.ExpiryMilliseconds);
        Assert.NotNull(_replacement.Status);
        _replacement.Advance(StateReplacement.ExpiryMilliseconds + 1);
        Assert.Null(_replacement.Status);

        ApplyStep(new CancelRestore(((RestoreBegun)ApplyStep(Begin)).RestoreId));

        Assert.Null(_replacement.Status);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Upload_stays_in_memory_only_if_its_directory_cannot_be_written(bool isWritable)
    {
        using var directory = new TemporaryDirectory();
        File.WriteAllText(directory["file"], "no directory");
        var failures = 0;
        var content = new byte[16 * Spool.HeadBytes];
        new Random(1).NextBytes(content);
        var chunks = content.Chunk(60_000).ToList();
        using var upload = new StagedUpload(directory[isWritable ? "new" : "file"], _ => failures++);

        var before = GC.GetAllocatedBytesForCurrentThread();
        chunks.ForEach(chunk => upload.Append(chunk));

        Assert.Equal(isWritable, GC.GetAllocatedBytesForCurrentThread() - before < content.Length / 2);
        Assert.Equal(isWritable ? 0 : 1, failures);
        using var view = upload.TakeSnapshot();
        Assert.Equal(Crc32C.Of(content), view.Blocks().Aggregate(0u, static (sum, block) => Crc32C.Continue(sum, block.Span)));
    }

    public void Dispose() => _replacement.Dispose();

    [Fact]
    public void Chunk_of_a_restore_that_another_client_has_completed_has_an_unknown_outcome()
    {
        var id = ((RestoreBegun)ApplyStep(Begin)).RestoreId;
        ApplyStep(new RestoreBlock(id, 0, Content));
        Assert.IsType<SnapshotRestored>(Complete(id));

        var refused = Assert.IsType<RestoreRefused>(ApplyStep(new RestoreBlock(id, 0, Content)));

        Assert.Equal((RaftOutcome.Unknown, $"another client completed restore {id}"), (refused.Outcome, refused.Reason));
    }

    private static StateReplacement NewReplacement() => new(RestoreResources.Unlimited, static failure => throw failure);

    private ReplacementChecked Check(long id, Func<IStateMachineRestore> begin)
    {
        Assert.False(_replacement.Prepare(id, begin));
        return _replacement.Check(id);
    }

    private static byte[] Bytes(string text) => Encoding.UTF8.GetBytes(text);

    private LogEntry Entry(RestoreRequest step) => new(
        ++_index,
        1,
        step switch
        {
            BeginRestore or CancelRestore => EntryKind.BeginRestore,
            RestoreBlock => EntryKind.RestoreBlock,
            _ => EntryKind.CompleteRestore,
        },
        RestoreFormat.Encode(step),
        default,
        0);

    private IRaftReply ApplyStep(RestoreRequest step, long time = 0)
    {
        _replacement.Advance(time);
        return _replacement.ApplyStep(Entry(step), time);
    }

    private IRaftReply Complete(long id) =>
        _replacement.Complete(Entry(new CompleteRestore(id) { IsChecked = true }), () => _machine.BeginRestore());

    private void SnapshotAndReload()
    {
        var read = NewReplacement();
        using var view = _replacement.Write()!;
        foreach (var block in view.Blocks())
        {
            var bytes = block.ToArray();
            read.Read(bytes);
            bytes.AsSpan().Clear();
        }

        _replacement = read;
    }

    private sealed class Machine
    {
        public List<string> State { get; private set; } = [];

        public int Restores { get; private set; }

        public IStateMachineRestore BeginRestore() => new Restore(this);

        private sealed class Restore(Machine machine) : IStateMachineRestore
        {
            private readonly List<string> _state = [];

            public void Add(ReadOnlyMemory<byte> block) => _state.Add(Encoding.UTF8.GetString(block.Span));

            public void Check()
            {
            }

            public void Complete() => (machine.State, machine.Restores) = (_state, machine.Restores + 1);

            public void Dispose()
            {
            }
        }
    }
}
