using System.Collections.Immutable;
using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Raft.Hosting;
using Raft.Partitions;

namespace Raft.Benchmarks.Partitioned;

/// <summary>A server process of <see cref="SlotMove"/>. It reads commands from standard input, one per line.</summary>
internal sealed class MoveNode(PartitionClient client)
{
    // The first slot that a merge of the first partition moves.
    private const int LargeSlot = 0;

    private static readonly TimeSpan RequestTimeout = TimeSpan.FromMinutes(2);

    private (long Live, long WorkingSet) _baseline;
    private (long Live, long WorkingSet) _peak;
    private TimeSpan _pausesBefore;

    public static async Task<int> RunAsync(string[] settings)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddCommandLine(settings);
        builder.Services.AddRaft(raft =>
            raft.AddPartitionedGroup("bench", builder.Configuration.GetValue<int>("Partitions"), static () => new Blob()));
        using var host = builder.Build();
        await host.StartAsync();
        var node = new MoveNode(host.Services.GetRequiredService<PartitionClient>());
        using var sampler = new Timer(_ => node.Sample(), null, 0, 50);
        while (await Console.In.ReadLineAsync() is { } commandLine && commandLine != "quit")
        {
            Console.WriteLine(commandLine.Split(' ') switch
            {
                ["fill", var size] => await node.FillAsync(int.Parse(size, CultureInfo.InvariantCulture)),
                ["baseline"] => node.SetBaseline(),
                ["move"] => await node.MoveAsync(),
                ["peaks"] => node.GetPeaks(),
                _ => $"unknown command {commandLine}",
            });
        }

        await host.StopAsync();
        return 0;
    }

    // What survived the last full collection. The heap's size would also count garbage.
    private static (long Live, long WorkingSet) Measure() => (
        ((GCKind[])[GCKind.Background, GCKind.FullBlocking]).Select(GC.GetGCMemoryInfo).MaxBy(static info => info.Index)
            .PromotedBytes,
        Environment.WorkingSet);

    private void Sample()
    {
        var now = Measure();
        _peak = (Math.Max(_peak.Live, now.Live), Math.Max(_peak.WorkingSet, now.WorkingSet));
    }

    private string SetBaseline()
    {
        GC.Collect();
        _peak = _baseline = Measure();
        _pausesBefore = GC.GetTotalPauseDuration();
        return "ok";
    }

    private string GetPeaks() =>
        $"{(_peak.Live - _baseline.Live) >> 20} {(_peak.WorkingSet - _baseline.WorkingSet) >> 20} "
        + $"{(GC.GetTotalPauseDuration() - _pausesBefore).TotalMilliseconds:0}";

    private async Task<string> FillAsync(int mebibytes)
    {
        for (var done = 0; done < mebibytes; done++)
        {
            await client.ForSlot(LargeSlot).ApplyAsync(Blob.Grow, RequestTimeout);
        }

        return $"idle: {await WriteDuringAsync(Task.Delay(TimeSpan.FromSeconds(10)))}";
    }

    private async Task<string> MoveAsync()
    {
        var (clock, before) = (Stopwatch.StartNew(), await client.GetMapAsync());
        var size = await SizeAsync();
        await client.MergeAsync(before.Owners[LargeSlot], before.Owners[^1]);
        var latencies = await WriteDuringAsync(AwaitMoveAsync());
        return await SizeAsync() == size
            ? $"moved in {clock.Elapsed.TotalSeconds:0} s: {latencies}"
            : throw new InvalidOperationException("the slot's size changed");

        async Task<string?> SizeAsync() =>
            (await client.ForSlot(LargeSlot).ReadAsync(ReadOnlyMemory<byte>.Empty, timeout: RequestTimeout)).Result?.ToString();

        async Task AwaitMoveAsync()
        {
            for (var map = before; map.Owners[LargeSlot] == before.Owners[LargeSlot]; map = await client.GetMapAsync())
            {
                await (map.ReshapingError is { } error ? throw new InvalidOperationException(error) : Task.Delay(200));
            }

            await SizeAsync();
        }
    }

    /// <summary>Writes to a slot of the source and to one of the target, each every 10 ms regardless of the responses.</summary>
    private async Task<string> WriteDuringAsync(Task work)
    {
        var (source, target) = (new List<Task<double>>(), new List<Task<double>>());
        using var timer = new PeriodicTimer(TimeSpan.FromMilliseconds(10));
        while (!work.IsCompleted && await timer.WaitForNextTickAsync())
        {
            source.Add(WriteAsync(Slots.Count / 4));
            target.Add(WriteAsync(Slots.Count - 1));
        }

        await work;
        return $"source {Describe(await Task.WhenAll(source))}; target {Describe(await Task.WhenAll(target))}";

        async Task<double> WriteAsync(int slot)
        {
            var start = Stopwatch.GetTimestamp();
            await client.ForSlot(slot).ApplyAsync(new byte[16], RequestTimeout);
            return Stopwatch.GetElapsedTime(start).TotalMilliseconds;
        }

        static string Describe(double[] times)
        {
            Array.Sort(times);
            return $"p50 {times[times.Length / 2]:0.0} ms, p99 {times[times.Length * 99 / 100]:0.0} ms, max {times[^1]:0} ms";
        }
    }

    /// <summary>A state machine that grows by a mebibyte with each <see cref="Grow"/>, and ignores other commands.</summary>
    private sealed class Blob : IStateMachine
    {
        public static readonly byte[] Grow = [1];

        private const int BlockBytes = 64 * 1024;

        private ImmutableList<byte[]> _blocks = [];

        public object? Apply(in Command command)
        {
            for (var bytes = 0; bytes < 1 << 20 && command.Bytes.Span.SequenceEqual(Grow); bytes += BlockBytes)
            {
                _blocks = _blocks.Add(new byte[BlockBytes]);
                new Random(_blocks.Count).NextBytes(_blocks[^1]);
            }

            return null;
        }

        public object? Query(object query) => _blocks.Count;

        public IStateMachineSnapshot TakeSnapshot() => new View(_blocks);

        public IStateMachineRestore BeginRestore() => new Restore(this);

        private sealed class View(ImmutableList<byte[]> blocks) : ICanonicalSnapshot
        {
            public IEnumerable<ReadOnlyMemory<byte>> Blocks() => blocks.Select(static block => (ReadOnlyMemory<byte>)block);

            public void Dispose()
            {
            }
        }

        private sealed class Restore(Blob machine) : IStateMachineRestore
        {
            private ImmutableList<byte[]> _blocks = [];

            public void Add(ReadOnlyMemory<byte> block) => _blocks = _blocks.Add(block.ToArray());

            public void Check()
            {
            }

            public void Complete() => machine._blocks = _blocks;

            public void Dispose()
            {
            }
        }
    }
}
