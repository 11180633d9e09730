using System.Collections.Concurrent;
using System.Runtime.CompilerServices;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;

namespace Raft.Tests.Infrastructure;

/// <summary>The fault that a <see cref="FaultyJournal"/> injects into writes.</summary>
public enum JournalFault
{
    None,
    Fail,

    /// <summary>Performs the write but reports a failure. A writer must always allow for this outcome.</summary>
    FailAfterWrite,
    Reject,
    Hang,
}

/// <summary>
/// An in-memory journal whose writes a test can make fail, be rejected or hang. Its contents survive node restarts, like a
/// disk. Like the SQL journals, it delays reads while a write is in flight.
/// </summary>
public sealed class FaultyJournal : MemoryJournal
{
    private readonly Control _control;
    private volatile Task _writing = Task.CompletedTask;

    public FaultyJournal(Config config)
    {
        _control = Control.Of(Context.System, config.GetString("control"));
    }

    public override async Task<long> ReadHighestSequenceNrAsync(
        string persistenceId, long fromSequenceNr, CancellationToken cancellationToken)
    {
        await _writing.EndInline();
        return await base.ReadHighestSequenceNrAsync(persistenceId, fromSequenceNr, cancellationToken);
    }

    public override async Task ReplayMessagesAsync(
        IActorContext context,
        string persistenceId,
        long fromSequenceNr,
        long toSequenceNr,
        long max,
        Action<IPersistentRepresentation> recoveryCallback)
    {
        await _writing.EndInline();
        _control.CountRead();
        var read = _control.OnRead;
        await base.ReplayMessagesAsync(context, persistenceId, fromSequenceNr, toSequenceNr, max, row =>
        {
            if (read is null)
            {
                recoveryCallback(row);
            }
            else if (read(row.Payload) is { } payload)
            {
                recoveryCallback(row.WithPayload(payload));
            }
        });
    }

    protected override Task<IImmutableList<Exception?>?> WriteMessagesAsync(
        IEnumerable<AtomicWrite> messages, CancellationToken cancellationToken)
    {
        var write = Write([.. messages]);
        _writing = write;
        return write;

        async Task<IImmutableList<Exception?>?> Write(AtomicWrite[] writes)
        {
            var (fault, healed) = _control.State;
            switch (fault)
            {
                case JournalFault.Fail:
                    throw new IOException("the test's disk fails");
                case JournalFault.FailAfterWrite:
                    _control.CountWrite();
                    await base.WriteMessagesAsync(writes, cancellationToken);
                    throw new IOException("the test's disk fails after writing");
                case JournalFault.Reject:
                    return writes.Select(
                        Exception? (_) => new NotSupportedException("the test's journal rejects")).ToImmutableList();
                case JournalFault.Hang:
                    await healed.Task.EndInline();
                    break;
            }

            if (_control.WriteTime > TimeSpan.Zero)
            {
                await Task.Delay(_control.WriteTime, cancellationToken);
            }

            _control.CountWrite();
            _control.HasIdentity |= writes.Any(static write =>
                ((IImmutableList<IPersistentRepresentation>)write.Payload)
                    .Any(static row => row.Payload is Raft.Actors.Protocol.JournalIdentified));
            return await base.WriteMessagesAsync(writes, cancellationToken);
        }
    }

    /// <summary>A test's handle for inspecting one journal and injecting faults into it.</summary>
    public sealed class Control(ActorSystem system)
    {
        private static readonly ConditionalWeakTable<ActorSystem, ConcurrentDictionary<string, Control>> Controls = [];
        private readonly Lock _lock = new();
        private readonly ConcurrentQueue<TimeSpan> _reads = new();
        private (JournalFault Fault, TaskCompletionSource Healed) _state = (JournalFault.None, new());
        private int _writes;

        public JournalFault Fault => State.Fault;

        /// <summary>
        /// Whether a <c>JournalIdentified</c> event was written, which only versions that support journal identities can
        /// read.
        /// </summary>
        public bool HasIdentity { get; internal set; }

        /// <summary>The number of batches written.</summary>
        public int Writes => Volatile.Read(ref _writes);

        /// <summary>The latency added to each write, to simulate a slow disk. Works only in real time.</summary>
        public TimeSpan WriteTime { get; set; }

        /// <summary>The times at which the journal was replayed, relative to the start of the actor system.</summary>
        public ImmutableArray<TimeSpan> Reads => [.. _reads];

        /// <summary>
        /// A hook that intercepts each event during recovery. It can replace the event, drop it by returning null, or throw.
        /// </summary>
        public Func<object, object?>? OnRead { get; set; }

        internal (JournalFault Fault, TaskCompletionSource Healed) State
        {
            get
            {
                lock (_lock)
                {
                    return _state;
                }
            }
        }

        public static Control Of(ActorSystem system, string name) =>
            Controls.GetOrCreateValue(system).GetOrAdd(name, _ => new Control(system));

        /// <summary>Returns the HOCON for a separate journal plugin for one server.</summary>
        public static string PluginConfig(string name) => $$"""
            test-journal.{{name}} {
              class = "{{typeof(FaultyJournal).AssemblyQualifiedName}}"
              plugin-dispatcher = "akka.actor.default-dispatcher"
              control = "{{name}}"
            }
            """;

        public void Break(JournalFault fault)
        {
            lock (_lock)
            {
                _state = (fault, _state.Healed);
            }
        }

        public void Heal()
        {
            TaskCompletionSource healed;
            lock (_lock)
            {
                healed = _state.Healed;
                _state = (JournalFault.None, new());
            }

            healed.CompleteIn(system);
        }

        internal void CountWrite() => Interlocked.Increment(ref _writes);

        internal void CountRead() => _reads.Enqueue(system.Scheduler.MonotonicClock);
    }
}
