using Microsoft.Extensions.Time.Testing;
using Raft.Actors.Client;
using Raft.Actors.StateMachine;
using Raft.Coordination;
using Raft.Coordination.Client;
using Raft.Coordination.Messages;

namespace Raft.Tests.Coordination;

/// <summary>Base class for tests in which several simulated processes share one coordinator and a fake clock.</summary>
public abstract class CoordinationTest
{
    private readonly Coordinator _coordinator = new();
    private readonly Lock _log = new();
    private long _index;

    protected static CoordinationSettings Settings { get; } = new() { TimeToLive = TimeSpan.FromSeconds(10) };

    protected FakeTimeProvider Time { get; } = new();

    /// <summary>The number of commands that the group has applied.</summary>
    protected long Commands => Interlocked.Read(ref _index);

    private protected Connection Connect() => new(this);

    private protected CoordinationClient ClientOf(Connection connection, string name)
    {
        var lives = 0;
        return new CoordinationClient(connection, Settings, Time, () => $"{name}{++lives}");
    }

    /// <summary>Advances the clock in small steps, and lets waiting tasks run between them.</summary>
    protected async Task PassAsync(TimeSpan time)
    {
        for (var passed = TimeSpan.Zero; passed < time; passed += Settings.PollInterval)
        {
            Time.Advance(Settings.PollInterval);
            for (var turn = 0; turn < 10; turn++)
            {
                await Task.Yield();
            }
        }
    }

    /// <summary>
    /// Awaits a task, advancing the clock while it is incomplete. On a busy machine, time may also pass for a task that does
    /// not need it.
    /// </summary>
    protected async Task<T> Until<T>(Task<T> task)
    {
        while (await Task.WhenAny(task, Task.Delay(20)) != task)
        {
            await PassAsync(Settings.PollInterval);
        }

        return await task;
    }

    private protected sealed class Connection(CoordinationTest test) : ICoordinationGroup
    {
        public bool IsCut { get; set; }

        public int AnswersToLose { get; set; }

        public async Task<CoordinationAnswer> ApplyAsync(
            CoordinationCommand command, TimeSpan timeout, CancellationToken cancellation)
        {
            cancellation.ThrowIfCancellationRequested();
            await RequireAsync(timeout, cancellation);
            object? answer;
            lock (test._log)
            {
                var now = test.Time.GetUtcNow().ToUnixTimeMilliseconds();
                var bytes = CoordinationJson.Write(command);
                answer = test._coordinator.Apply(new Command(++test._index, 1, bytes, null, default, 0) { LogTime = now });
            }

            if (AnswersToLose > 0)
            {
                AnswersToLose--;
                throw NoAnswer();
            }

            return CoordinationJson.ReadAnswer((byte[])answer!);
        }

        public async Task<ResourceInfo> InspectAsync(string name, CancellationToken cancellation)
        {
            await RequireAsync(Settings.PollInterval, cancellation);
            lock (test._log)
            {
                ReadOnlyMemory<byte> query = CoordinationJson.Write(new Inspect(name));
                return CoordinationJson.ReadResource((byte[])test._coordinator.Query(query)!);
            }
        }

        private async Task RequireAsync(TimeSpan timeout, CancellationToken cancellation)
        {
            // Retry until the timeout expires, as RaftClient does.
            for (var waited = TimeSpan.Zero; IsCut; waited += Settings.PollInterval)
            {
                await Task.Delay(Settings.PollInterval, test.Time, cancellation);
                if (waited >= timeout)
                {
                    throw NoAnswer();
                }
            }
        }

        private static RaftRequestException NoAnswer() => new(new DeadlinePassed(Outcome.Unknown, 1, "cut"));
    }
}
