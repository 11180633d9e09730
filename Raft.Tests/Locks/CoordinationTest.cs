using Microsoft.Extensions.Time.Testing;
using Raft.Locks;
using Raft.Locks.Client;
using Raft.Locks.Messages;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Locks;

/// <summary>Base class for tests in which several simulated processes share one coordinator and a fake clock.</summary>
[Collection(NonParallelTests.Name)]
public abstract class CoordinationTest
{
    private readonly ChangeFeed _feed = new(1 << 20);
    private readonly Coordinator _coordinator;
    private readonly Lock _log = new();
    private readonly PoolActivity _pool = new();
    private long _index;

    protected CoordinationTest() => _coordinator = new Coordinator(_feed);

    protected static CoordinationSettings Settings { get; } = new() { TimeToLive = TimeSpan.FromSeconds(10) };

    protected FakeTimeProvider Time { get; } = new();

    /// <summary>The number of commands that the group has applied.</summary>
    protected long Commands => Interlocked.Read(ref _index);

    private protected Connection Connect()
    {
        _pool.Track();
        return new(this);
    }

    private protected CoordinationClient ClientOf(Connection connection, string name, CoordinationSettings? settings = null)
    {
        var incarnations = 0;
        var environment = new LockEnvironment(Time, () => $"{name}{++incarnations}", InlineActors.Spawn)
        {
            StartThread = static run => ThreadPool.QueueUserWorkItem(_ => run()),
        };
        return new CoordinationClient(connection, settings ?? Settings, environment);
    }

    /// <summary>Advances the clock in small steps. Each waits for the work that the previous one has caused.</summary>
    protected async Task AdvanceAsync(TimeSpan time)
    {
        await _pool.WaitUntilIdleAsync();
        for (var passed = TimeSpan.Zero; passed < time; passed += Settings.PollInterval)
        {
            Step();
            await _pool.WaitUntilIdleAsync();
        }
    }

    /// <summary>Awaits a task, advancing the clock only while nothing else can complete it.</summary>
    protected async Task<T> AdvanceUntil<T>(Task<T> task)
    {
        await _pool.WaitUntilIdleAsync();

        // The pause covers a thread that has taken work from the queue, and has not yet begun it.
        while (await Task.WhenAny(task, Task.Delay(5)) != task)
        {
            await AdvanceAsync(Settings.PollInterval);
        }

        return await task;
    }

    // Under xunit's synchronization context, the continuations of timers would be queued instead of running at once.
    private void Step()
    {
        var context = SynchronizationContext.Current;
        SynchronizationContext.SetSynchronizationContext(null);
        try
        {
            Time.Advance(Settings.PollInterval);
        }
        finally
        {
            SynchronizationContext.SetSynchronizationContext(context);
        }
    }

    private protected sealed class Connection(CoordinationTest test) : ICoordinationGroup
    {
        private int _reads;

        /// <summary>The number of reads and polls that were sent.</summary>
        public int Reads => Volatile.Read(ref _reads);

        public bool IsDisconnected { get; set; }

        /// <summary>Whether polls fail, as at a server of 0.3.0.</summary>
        public bool LacksChanges { get; init; }

        /// <summary>Whether polls end without their changes.</summary>
        public bool LosesChanges { get; init; }

        /// <summary>The group's level, at which the commands are applied.</summary>
        public int Level { get; set; }

        public int ResponsesToLose { get; set; }

        /// <summary>Whether commands complete asynchronously, and releases more slowly, so that others overtake them.</summary>
        public bool IsSlow { get; init; }

        public async Task<CoordinationResult> ApplyAsync(
            CoordinationCommand command, TimeSpan timeout, CancellationToken cancellationToken)
        {
            cancellationToken.ThrowIfCancellationRequested();
            await WaitForConnectionAsync(timeout, cancellationToken).ConfigureAwait(false);
            for (var turn = command is Release ? 20 : 1; IsSlow && turn > 0; turn--)
            {
                await Task.Yield();
            }

            object? result;
            lock (test._log)
            {
                var now = test.Time.GetUtcNow().ToUnixTimeMilliseconds();
                var bytes = CoordinationJson.Write(command);
                result = test._coordinator.Apply(
                    new Command(++test._index, 1, bytes, null, default, 0) { LogTime = now, Level = Level });
            }

            if (ResponsesToLose > 0)
            {
                ResponsesToLose--;
                throw NoResponse();
            }

            return CoordinationJson.ReadResult((byte[])result!);
        }

        public async Task<(ReadOnlyMemory<byte> Result, long Revision)> ReadAsync(
            CoordinationQuery query, CancellationToken cancellationToken)
        {
            Interlocked.Increment(ref _reads);
            await WaitForConnectionAsync(Settings.PollInterval, cancellationToken).ConfigureAwait(false);
            lock (test._log)
            {
                return ((byte[])test._coordinator.Query((ReadOnlyMemory<byte>)CoordinationJson.Write(query))!, test._index);
            }
        }

        public async Task<ChangesRead> PollAsync(byte[] key, long after, CancellationToken cancellationToken)
        {
            Interlocked.Increment(ref _reads);
            if (IsDisconnected || LacksChanges)
            {
                throw LacksChanges ? new RaftRequestException(new InvalidRequest("no feed")) : NoResponse();
            }

            var end = Task.Delay(TimeSpan.FromSeconds(1), test.Time, cancellationToken);
            var changes = new List<KeyChange>();
            var next = after + 1;
            while (changes.Count == 0 && !end.IsCompleted)
            {
                test._feed.Take(next, LosesChanges ? [byte.MaxValue] : key, int.MaxValue, changes, out var more, out next);
                await (changes.Count == 0 ? Task.WhenAny(more, end) : Task.CompletedTask).ConfigureAwait(false);
            }

            cancellationToken.ThrowIfCancellationRequested();
            return IsDisconnected ? throw NoResponse() : new ChangesRead(next, [.. changes]);
        }

        private async Task WaitForConnectionAsync(TimeSpan timeout, CancellationToken cancellationToken)
        {
            // Retry until the timeout expires, as RaftClient does.
            for (var waited = TimeSpan.Zero; IsDisconnected; waited += Settings.PollInterval)
            {
                await Task.Delay(Settings.PollInterval, test.Time, cancellationToken).ConfigureAwait(false);
                if (waited >= timeout)
                {
                    throw NoResponse();
                }
            }
        }

        private static RaftRequestException NoResponse() => new(new DeadlineExceeded(RaftOutcome.Unknown, 1, "cut"));
    }
}
