using System.Diagnostics;
using Microsoft.Extensions.DependencyInjection;
using Raft.Benchmarks.Compare;
using Raft.Benchmarks.Processes;
using Raft.Hosting;
using Raft.TestKit;

namespace Raft.Benchmarks.Effects;

/// <summary>Measures a healthy ordering key beside a backlog of stuck ones, and the cost of idle time in a test group.</summary>
internal static class EffectsCommand
{
    private const int MessagesPerCommand = 1000;
    private const int HealthyMessages = 20_000;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    public static async Task<int> RunOutboxAsync(string[] options)
    {
        var commandLine = new CommandOptions("outbox", options, "keys", "turns");
        var keys = (int)commandLine.Number("keys", 50_000);
        Backlog[] backlogs = [Backlog.OtherTypeHangs, Backlog.SameTypeHangs, Backlog.SameTypeFails];
        var ratios = backlogs.ToDictionary(static backlog => backlog, static _ => new List<double>());

        // The first run only compiles the code.
        await MeasureAsync(Backlog.SameTypeFails, keys);
        for (var turn = 0; turn < commandLine.Number("turns", 5); turn++)
        {
            foreach (var backlog in backlogs)
            {
                var (alone, beside) = await MeasureAsync(backlog, keys);
                ratios[backlog].Add(beside / alone);
                Console.WriteLine($"{backlog,-16}{alone,8:0} messages/s alone, {beside,8:0} beside {keys} stuck keys");
            }
        }

        Array.ForEach(backlogs, backlog => Console.WriteLine($"{backlog,-16}{RatioEstimate.Of(ratios[backlog])}"));
        return 0;
    }

    public static int RunAdvance(string[] options)
    {
        var time = TimeSpan.FromHours(new CommandOptions("advance", options, "hours").Number("hours", 30 * 24));
        var group = new RaftTestGroup(3, static () => new Shop());
        group.Apply(new Subscribe(time));
        var clock = Stopwatch.StartNew();
        group.Advance(time + TimeSpan.FromSeconds(1));
        Console.WriteLine($"{time} with a pending timer took {clock.Elapsed.TotalSeconds:0.000} s");
        return group.GetDelivered<Mail>().Count == 1 ? 0 : 1;
    }

    private static async Task<(double Alone, double Beside)> MeasureAsync(Backlog backlog, int keys)
    {
        using var finished = new SemaphoreSlim(0);
        var delivered = 0;
        var attempted = 0;
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(new());
        builder.Configuration["Raft:AutoInit"] = "true";
        builder.Services.AddRaft(raft => raft.UseTemporaryServer().AddGroup<Shop>("shop")
            .AddOutboxHandler<Mail>((_, token) => GetStuckAsync(token))
            .AddOutboxHandler<Payment>(PayAsync, new OutboxHandlerOptions { Timeout = TimeSpan.FromSeconds(1) }));
        using var host = builder.Build();
        await host.StartAsync();
        var group = host.Services.GetRequiredService<IRaftGroup>();
        await MeasureHealthyAsync();
        var alone = await MeasureHealthyAsync();
        await SendAsync(backlog, keys);

        // A key is stuck once it has failed. Those that hang are tried only a few at a time, so one timeout must do.
        var expected = backlog switch { Backlog.SameTypeFails => keys, Backlog.SameTypeHangs => 17, _ => 1 };
        while (Volatile.Read(ref attempted) < expected)
        {
            await Task.Delay(10);
        }

        await MeasureHealthyAsync();
        var beside = await MeasureHealthyAsync();
        await host.StopAsync();
        return (alone, beside);

        async Task<double> MeasureHealthyAsync()
        {
            var clock = Stopwatch.StartNew();
            await SendAsync(Backlog.None, HealthyMessages);
            await finished.WaitAsync();
            return HealthyMessages / clock.Elapsed.TotalSeconds;
        }

        async Task SendAsync(Backlog kind, int count)
        {
            for (var first = 0; first < count; first += MessagesPerCommand)
            {
                await group.ApplyAsync(new Post(kind, first, Math.Min(MessagesPerCommand, count - first)), Timeout);
            }
        }

        Task PayAsync(OutboxMessage<Payment> message, CancellationToken token)
        {
            if (message.Body.IsStuck)
            {
                return GetStuckAsync(token);
            }

            if (Interlocked.Increment(ref delivered) % HealthyMessages == 0)
            {
                finished.Release();
            }

            return Task.CompletedTask;
        }

        Task GetStuckAsync(CancellationToken token)
        {
            Interlocked.Increment(ref attempted);
            return backlog == Backlog.SameTypeFails ? throw new IOException("refused") : Task.Delay(TimeSpan.FromHours(1), token);
        }
    }

    internal enum Backlog
    {
        None,
        OtherTypeHangs,
        SameTypeHangs,
        SameTypeFails,
    }

    internal sealed record Post(Backlog Kind, int First, int Count) : IRaftCommand;

    internal sealed record Subscribe(TimeSpan Period) : IRaftCommand;

    internal sealed record Mail(int Number);

    internal sealed record Payment(bool IsStuck);

    internal sealed class Shop : TypedStateMachine<int>
    {
        public Shop()
        {
            Command<Subscribe>(static (subscribe, context) =>
                context.Schedule("renew", context.Timestamp + subscribe.Period, new Post(Backlog.OtherTypeHangs, 0, 1)));
            Command<Post>(static (post, context) =>
            {
                var isStuck = post.Kind != Backlog.None;
                foreach (var number in Enumerable.Range(post.First, post.Count))
                {
                    object message = post.Kind == Backlog.OtherTypeHangs ? new Mail(number) : new Payment(isStuck);
                    context.Send(message, isStuck ? $"customer {number}" : "ledger");
                }
            });
        }
    }
}
