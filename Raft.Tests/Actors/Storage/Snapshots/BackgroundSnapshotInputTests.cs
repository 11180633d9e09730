using Raft.Actors.Storage.Snapshots;

namespace Raft.Tests.Actors.Storage.Snapshots;

public sealed class BackgroundSnapshotInputTests
{
    [Fact]
    public async Task Hanging_view_blocks_no_caller_and_is_disposed_when_it_returns()
    {
        var view = new HangingView();
        var write = new WriteSnapshot(new ViewTaken(1, 1, 1, [], null, view), Configuration.Empty, 0);
        var input = new BackgroundSnapshotInput(new LocalSnapshotInput(write, chunkBytes: 1024), static () => { });

        Assert.Null(input.Next());
        await view.Entered.Task.WaitAsync(TimeSpan.FromSeconds(30));
        input.Dispose();

        Assert.False(view.Disposed.Task.IsCompleted);
        view.Released.SetResult();
        await view.Disposed.Task.WaitAsync(TimeSpan.FromSeconds(30));
    }

    private sealed class HangingView : IStateMachineSnapshot
    {
        public TaskCompletionSource Entered { get; } = new(TaskCreationOptions.RunContinuationsAsynchronously);

        public TaskCompletionSource Released { get; } = new();

        public TaskCompletionSource Disposed { get; } = new();

        public IEnumerable<ReadOnlyMemory<byte>> Blocks()
        {
            Entered.SetResult();
            Released.Task.Wait(TimeSpan.FromSeconds(60));
            return [new byte[4096]];
        }

        public void Dispose() => Disposed.SetResult();
    }
}
