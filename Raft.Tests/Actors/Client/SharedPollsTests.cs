using Raft.Actors.Client;
using Raft.Actors.Common.Dispatch;

namespace Raft.Tests.Actors.Client;

public sealed class SharedPollsTests
{
    private static readonly RaftClientSettings Settings = new() { Group = "test" };
    private static readonly ChangeSource Source = new(new GroupIdentity(1));

    private readonly List<(ClientRequest Request, TaskCompletionSource<ChangesRead> Response)> _sent = [];
    private readonly ManualTime _time = new();
    private readonly SharedPolls _polls;

    public SharedPollsTests() => _polls = new SharedPolls(new InlineEnvironment(_time), request =>
    {
        lock (_sent)
        {
            _sent.Add((request, new()));
            return _sent[^1].Response.Task;
        }
    });

    [Fact]
    public async Task Watches_at_one_position_share_a_poll_that_outlives_its_first_watch()
    {
        using var stop = new CancellationTokenSource();
        var first = _polls.ReadAsync(Cursor(5, 1), Settings.WatchWait, stop.Token);
        var second = Read(5, 1);

        await stop.CancelAsync();
        Assert.Single(_sent).Response.SetResult(new ChangesRead(6, [Change(5, 1)]));

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => first);
        Assert.Equal(5, Assert.Single((await second).Changes).Index);
    }

    [Fact]
    public async Task Many_prefixes_share_a_poll_for_all_keys_and_get_only_their_own_changes()
    {
        Crowd();
        Task<ChangesRead>[] reads = [Read(5, 1), Read(5, 2), Read(7, 1), Read(20, 1)];

        Assert.Equal(SharedPolls.MaxNarrowPolls + 1, _sent.Count);
        Assert.True(((ReadChanges)_sent[^1].Request.Request).Prefix.IsEmpty);
        _sent[^1].Response.SetResult(new ChangesRead(8, [Change(5, 1), Change(6, 2), Change(7, 1)]));

        Assert.Equal(
            ["5,7 then 8", "6 then 8", "7 then 8", " then 20"],
            (await Task.WhenAll(reads)).Select(static read =>
                $"{string.Join(',', read.Changes.Select(static change => change.Index))} then {read.Next}"));
    }

    [Fact]
    public async Task Compaction_of_an_earlier_position_does_not_fail_a_later_one()
    {
        Crowd();
        var earlier = Read(5, 1);
        var later = Read(9, 1);

        _sent[^1].Response.SetException(new RaftRequestException(new ChangesCompacted(8)));

        await Assert.ThrowsAsync<RaftRequestException>(() => earlier);
        (await ExpectPollAsync(SharedPolls.MaxNarrowPolls + 2)).Response.SetResult(new ChangesRead(10, [Change(9, 1)]));
        Assert.Single((await later).Changes);
    }

    [Fact]
    public void Position_that_no_server_has_confirmed_gets_its_own_poll()
    {
        Crowd();
        _ = _polls.ReadAsync(new WatchCursor(5, new byte[] { 1 }, Settings), Settings.WatchWait, default);
        _ = _polls.ReadAsync(new WatchCursor(900, new byte[] { 1 }, Settings), Settings.WatchWait, default);

        Assert.Equal(900, ((ReadChanges)_sent[^1].Request.Request).From);
    }

    [Fact]
    public async Task Watch_that_joins_during_an_outage_waits_for_its_own_timeout()
    {
        var first = Read(5, 1);
        _time.Elapsed = TimeSpan.FromSeconds(40);
        var late = Read(5, 1);

        _time.Elapsed = Settings.WatchTimeout;
        Assert.Single(_sent).Response.SetException(new RaftRequestException(new DeadlineExceeded(RaftOutcome.NotDone, 1, "")));

        await Assert.ThrowsAsync<RaftRequestException>(() => first);
        Assert.Equal(TimeSpan.FromSeconds(40), (await ExpectPollAsync(2)).Request.Timeout);
        Assert.False(late.IsCompleted);
    }

    private static WatchCursor Cursor(long from, byte prefix) => new(from, new[] { prefix }, Settings, Source);

    private static KeyChange Change(long index, byte key) => new(index, new[] { key }, Value: null);

    private Task<ChangesRead> Read(long from, byte prefix) => _polls.ReadAsync(Cursor(from, prefix), Settings.WatchWait, default);

    private void Crowd()
    {
        for (var other = 0; other < SharedPolls.MaxNarrowPolls; other++)
        {
            _ = Read(5, (byte)(100 + other));
        }
    }

    private async Task<(ClientRequest Request, TaskCompletionSource<ChangesRead> Response)> ExpectPollAsync(int number)
    {
        await Infrastructure.Poll.UntilAsync(() => _sent.Count == number);
        lock (_sent)
        {
            return _sent[^1];
        }
    }

    private sealed class ManualTime : TimeProvider
    {
        public TimeSpan Elapsed { get; set; }

        public override long TimestampFrequency => TimeSpan.TicksPerSecond;

        public override long GetTimestamp() => Elapsed.Ticks;
    }
}
