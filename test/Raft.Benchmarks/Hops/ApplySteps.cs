using System.Diagnostics;
using Akka.Actor;
using Akka.Configuration;
using Raft.Actors.Log;
using Raft.Actors.Model;
using Raft.Actors.Node;
using Raft.Actors.Node.Leader;
using Raft.Actors.Replication;
using Raft.Actors.Serialization;
using Raft.Actors.Settings;
using Raft.Benchmarks.Micro;

namespace Raft.Benchmarks.Hops;

/// <summary>The measured cost of one step of an Apply.</summary>
internal sealed record Step(string Name, double Microseconds, double Allocated);

/// <summary>Measures each step of an Apply in isolation, in execution order.</summary>
internal static class ApplySteps
{
    private const int Batch = 64;

    private static readonly TimeSpan MeasurementDuration = TimeSpan.FromMilliseconds(400);

    public static async Task<IReadOnlyList<Step>> MeasureAsync(int bytes)
    {
        using var system = ActorSystem.Create(
            "hops",
            ConfigurationFactory.ParseString("akka.loggers = []\nakka.stdout-loglevel = OFF")
                .WithFallback(ConfigurationFactory.FromResource("Raft.Actors.reference.conf", typeof(RaftNode).Assembly)));
        var steps = new List<Step>
        {
            await HopAsync(system, "mailbox: client to node, node to replicator (one hop)", ""),
            Measure($"command: encode", Encode(bytes)),
            Measure($"admission: check capacity, accept, commit, release", Admission(system, bytes)),
            Measure($"log: append one entry and publish a view", LogAppend(bytes)),
            Measure($"log: slice of {Batch} entries for a replicator", Slice(bytes)),
            Measure($"journal queue: add one entry, begin, complete", Queue(bytes)),
            Measure(
                $"serializer: journal event of one entry, write",
                Write(Serializer(system), new EntriesAppended(SampleEntries.Of(1, bytes)))),
            Measure(
                $"serializer: journal event of {Batch} entries, write",
                Write(Serializer(system), new EntriesAppended(SampleEntries.Of(Batch, bytes)))),
            Measure(
                $"serializer: AppendEntries of one entry, write",
                Write(Serializer(system), SampleEntries.Append(SampleEntries.Of(1, bytes)))),
            Measure(
                $"serializer: AppendEntries of one entry, read",
                Read(Serializer(system), SampleEntries.Append(SampleEntries.Of(1, bytes)))),
            Measure(
                $"serializer: AppendEntries of {Batch} entries, write",
                Write(Serializer(system), SampleEntries.Append(SampleEntries.Of(Batch, bytes)))),
            Measure(
                $"serializer: AppendEntries of {Batch} entries, read",
                Read(Serializer(system), SampleEntries.Append(SampleEntries.Of(Batch, bytes)))),
            Measure($"quorum: count a response", Quorum()),
            await HopAsync(
                system, "mailbox: node to state machine on a dedicated thread, or back", "raft.state-machine-dispatcher"),
        };
        await system.Terminate();
        return steps;
    }

    private static Step Measure(string name, Action operation)
    {
        // The first run is a warm-up, after which the JIT has fully optimized the code.
        _ = Run(operation);
        var (count, elapsed, allocated) = Run(operation);
        return new Step(name, elapsed.TotalMicroseconds / count, (double)allocated / count);
    }

    private static (long Count, TimeSpan Elapsed, long Allocated) Run(Action operation)
    {
        const int Stride = 100;
        var count = 0L;
        var allocatedBefore = GC.GetAllocatedBytesForCurrentThread();
        var clock = Stopwatch.StartNew();
        while (clock.Elapsed < MeasurementDuration)
        {
            for (var i = 0; i < Stride; i++)
            {
                operation();
            }

            count += Stride;
        }

        return (count, clock.Elapsed, GC.GetAllocatedBytesForCurrentThread() - allocatedBefore);
    }

    /// <summary>
    /// Measures one mailbox hop: half a round trip between an actor on the default dispatcher and an actor on the given
    /// dispatcher.
    /// </summary>
    private static async Task<Step> HopAsync(ActorSystem system, string name, string dispatcher)
    {
        const int RoundTrips = 20_000;
        var props = Props.Create(static () => new Echo());
        var echo = system.ActorOf(dispatcher.Length > 0 ? props.WithDispatcher(dispatcher) : props);
        await PingAsync(system, echo, RoundTrips);
        var allocatedBefore = GC.GetTotalAllocatedBytes(precise: true);
        var clock = Stopwatch.StartNew();
        await PingAsync(system, echo, RoundTrips);
        var elapsed = clock.Elapsed;
        var hops = 2.0 * RoundTrips;
        return new Step(
            name, elapsed.TotalMicroseconds / hops, (GC.GetTotalAllocatedBytes(precise: true) - allocatedBefore) / hops);
    }

    private static Task PingAsync(ActorSystem system, IActorRef echo, int roundTrips)
    {
        var finished = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        system.ActorOf(Props.Create(() => new Pinger(echo, roundTrips, finished)));
        return finished.Task;
    }

    private static Action Encode(int bytes)
    {
        var codec = new PayloadCodec([]);
        var command = new byte[bytes];
        return () => codec.Encode(command);
    }

    private static Action Admission(ActorSystem system, int bytes)
    {
        var proposals = new ProposalQueue(new AdmissionSettings());
        var client = system.ActorOf(Props.Create(static () => new Echo()));
        var data = SampleEntries.Payload(bytes);
        var index = 0L;
        return () =>
        {
            var proposal = new Proposal(EntryKind.Command, data, default, client);
            if (proposals.HasCapacityFor(proposal))
            {
                proposals.Accept(++index, proposal);
                proposals.Commit(index);
                proposals.OnApplied(index);
            }
        };
    }

    private static Action LogAppend(int bytes)
    {
        const int RetainedEntries = 10_000;
        var log = new RaftLog();
        var data = SampleEntries.Payload(bytes);
        return () =>
        {
            log.Append(SampleEntries.Entry(log.LastIndex + 1, data));
            _ = log.View;
            if (log.LastIndex - log.BaseIndex > 2 * RetainedEntries)
            {
                log.CompactTo(log.LastIndex - RetainedEntries);
            }
        };
    }

    private static Action Slice(int bytes)
    {
        var view = SampleEntries.View(4 * Batch, bytes);
        return () => view.Slice(Batch, Batch, 1024 * 1024);
    }

    private static Action Queue(int bytes)
    {
        var settings = new JournalSettings();
        var queue = new JournalQueue(settings.MaxEntriesPerEvent, settings.MaxBytesPerEvent);
        var entry = SampleEntries.Of(1, bytes)[0];
        return () =>
        {
            queue.Add(entry);
            queue.TryBeginWrite(TimeSpan.Zero, out _);
            queue.Complete();
        };
    }

    private static Action Quorum()
    {
        ServerId[] servers = [new("n1"), new("n2"), new("n3")];
        var commitment = new Commitment([.. servers], 1, 0);
        var index = 0L;
        return () => commitment.Match(servers[index % servers.Length], ++index);
    }

    private static RaftMessageSerializer Serializer(ActorSystem system) => new((ExtendedActorSystem)system);

    private static Action Write(RaftMessageSerializer serializer, object message) => () => serializer.ToBinary(message);

    private static Action Read(RaftMessageSerializer serializer, object message)
    {
        var (bytes, manifest) = (serializer.ToBinary(message), serializer.Manifest(message));
        return () => serializer.FromBinary(bytes, manifest);
    }

    private sealed class Echo : UntypedActor
    {
        protected override void OnReceive(object message) => Sender.Tell(message);
    }

    private sealed class Pinger(IActorRef echo, int roundTrips, TaskCompletionSource finished) : UntypedActor
    {
        private int _remaining = roundTrips;

        protected override void PreStart() => echo.Tell(this);

        protected override void OnReceive(object message)
        {
            if (--_remaining > 0)
            {
                echo.Tell(this);
                return;
            }

            finished.SetResult();
            Context.Stop(Self);
        }
    }
}
