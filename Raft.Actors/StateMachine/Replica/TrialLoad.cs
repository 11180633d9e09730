using System.Buffers;
using Raft.Actors.StateMachine.Replica.Workers;

namespace Raft.Actors.StateMachine.Replica;

/// <summary>
/// Loads one snapshot into a second instance of the state machine, as a restart would, and discards that. The application's code
/// runs in steps on a thread of its own, so that a load that hangs blocks no dispatcher.
/// </summary>
/// <param name="replica">The replica's environment.</param>
/// <param name="running">The instance that serves.</param>
/// <param name="onLoadedLate">Called on any thread if the load succeeds after it has timed out.</param>
internal sealed class TrialLoad(ReplicaContext replica, IStateMachine running, Action onLoadedLate) : IDisposable
{
    private const int BytesPerStep = 1024 * 1024;

    // Objects take several times their serialized size, and a restore may create all of them in its last step.
    private const int ExpansionFactor = 8;

    // A backup's client waits longer for a chunk, and so learns the reason.
    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(30);

    // The running instance is part of this, so the second one needs no more.
    private readonly long _heapBytes = replica.Resources.MeasureHeap();
    private readonly ArrayBufferWriter<byte> _batch = new();
    private readonly List<Range> _blocks = [];
    private IStateMachineRestore? _restore;
    private bool _isAbandoned;

    public static string HangReason => $"its restore has not returned after {StepTimeout.TotalSeconds:0} s";

    public HandlerWatch Watch { get; } = new();

    /// <summary>The size of the blocks so far.</summary>
    public long Bytes { get; private set; }

    /// <summary>Why the snapshot cannot be loaded; null unless that is known.</summary>
    public string? Failure { get; private set; }

    /// <summary>Why the trial has ended without a result; null unless it has.</summary>
    public string? SkipReason { get; private set; }

    private string MemoryShortage =>
        $"the heap limit of {replica.Resources.HeapLimit} bytes has no room for a second copy of the state; raise it";

    public void Add(ReadOnlyMemory<byte> block)
    {
        // The last block belongs to the last step, which alone may succeed late.
        if (_batch.WrittenCount >= BytesPerStep)
        {
            RunStep(isLast: false);
        }

        Bytes += block.Length;
        if (SkipReason is null)
        {
            _blocks.Add(_batch.WrittenCount..(_batch.WrittenCount + block.Length));
            _batch.Write(block.Span);
        }
    }

    public void Complete() => RunStep(isLast: true);

    public void Dispose()
    {
        if (!_isAbandoned)
        {
            Release();
        }
    }

    private void RunStep(bool isLast)
    {
        // A heap that runs out would fail allocations on the server's other threads too.
        if (SkipReason is null && !HasRoom(Math.Min(_heapBytes, ExpansionFactor * Bytes)))
        {
            SkipReason = MemoryShortage;
        }

        Exception? failure = null;
        if (SkipReason is null && !replica.RunHandlers(() => failure = RunWatched(isLast), Watch, StepTimeout))
        {
            _isAbandoned = true;
            Failure = HangReason;
            return;
        }

        _blocks.Clear();
        _batch.ResetWrittenCount();
        if (failure is not null || SkipReason is not null)
        {
            Release();
        }

        // A restore that reads a wrong length runs out of memory too, however much there is.
        if (failure?.GetBaseException() is OutOfMemoryException && !HasRoom((2 * _heapBytes) + (ExpansionFactor * Bytes)))
        {
            SkipReason = MemoryShortage;
        }
        else
        {
            Failure = failure?.Message;
        }
    }

    private Exception? RunWatched(bool isLast)
    {
        var step = Watch.Enter();
        Exception? failure = null;
        try
        {
            Load(isLast);
        }
        catch (Exception exception)
        {
            failure = exception;
        }

        if (!Watch.TryExit(step))
        {
            Release();
            if (isLast && failure is null)
            {
                onLoadedLate();
            }
        }

        return failure;
    }

    private void Load(bool isLast)
    {
        if (_restore is null)
        {
            var machine = replica.Resources.CreateTrialMachine!();
            if (ReferenceEquals(machine, running))
            {
                SkipReason = "the state machine's factory returns the running instance; let it create a new one each time";
                return;
            }

            _restore = replica.Guard.Wrap(machine.BeginRestore());
        }

        foreach (var block in _blocks)
        {
            _restore.Add(_batch.WrittenMemory[block]);
        }

        if (isLast)
        {
            _restore.Complete();
            Release();
        }
    }

    private bool HasRoom(long bytes) => replica.Resources.FindHeapShortage(bytes) is null;

    private void Release()
    {
        _restore?.Dispose();
        _restore = null;
    }
}
