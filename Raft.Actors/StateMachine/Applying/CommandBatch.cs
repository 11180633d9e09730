using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.StateMachine.Applying;

/// <summary>
/// A reusable batch of commands and their results. The commands are applied in one call, or one at a time if the state
/// machine does not implement ApplyBatch.
/// </summary>
/// <param name="capture">Copies a result before the next command can change it.</param>
/// <param name="onApplied">Receives the last index of each call of the state machine.</param>
internal sealed class CommandBatch(Func<object?, object?> capture, Action<long>? onApplied = null)
{
    private const int MaxResultBytes = 1024 * 1024;

    // The arrays start small and grow on demand, because a process may host many idle groups.
    private Command[] _commands = new Command[4];
    private object?[] _results = new object?[4];
    private bool[] _isResultNeeded = new bool[4];
    private int _count;
    private int _applied;
    private int _taken;

    // The size of the largest recent result, which halves with each call of the state machine.
    private int _expectedBytes;
    private bool? _supportsBatching;

    /// <summary>The results that have not been taken, in command order.</summary>
    public ReadOnlySpan<object?> Results => _results.AsSpan(_taken.._applied);

    public int Count => _count;

    public bool IsApplied => _applied == _count;

    public object? TakeResult()
    {
        var result = _results[_taken];
        _results[_taken++] = null;
        return result;
    }

    public void Add(in Command command, bool isResultNeeded = true)
    {
        if (_count == _commands.Length)
        {
            Array.Resize(ref _commands, 2 * _count);
            Array.Resize(ref _results, 2 * _count);
            Array.Resize(ref _isResultNeeded, 2 * _count);
        }

        _isResultNeeded[_count] = isResultNeeded;
        _commands[_count++] = command;
    }

    /// <summary>Removes all commands and results.</summary>
    public void Clear()
    {
        Array.Clear(_commands, 0, _count);
        Array.Clear(_results, 0, _count);
        _count = 0;
        _applied = 0;
        _taken = 0;
    }

    /// <summary>Applies the remaining commands, but stops early once their results are large.</summary>
    /// <param name="stateMachine">The state machine. It must be the same on every call.</param>
    /// <param name="maxCommands">The number after which it stops, unless the state machine applies whole batches.</param>
    /// <returns>Null on success; otherwise the exception and the range of commands that caused it.</returns>
    public StateMachineFault? ApplyTo(IStateMachine stateMachine, long maxCommands = int.MaxValue)
    {
        var supportsBatching = _supportsBatching ??= ImplementsApplyBatch(stateMachine);
        var resultBytes = 0L;
        var end = supportsBatching ? _count : Math.Min(_count, _applied + maxCommands);
        while (_applied < end && resultBytes < MaxResultBytes)
        {
            var first = _applied;
            var length = supportsBatching ? Math.Clamp(MaxResultBytes / (_expectedBytes + 1), 1, _count - first) : 1;
            try
            {
                stateMachine.ApplyBatch(_commands.AsSpan(first, length), _results.AsSpan(first, length));
            }
            catch (Exception exception)
            {
                var last = _commands[first + length - 1].Index;
                return new StateMachineFault(_commands[first].Index, _commands[first].Term, last, exception);
            }

            onApplied?.Invoke(_commands[first + length - 1].Index);
            resultBytes += CaptureResults(length);
        }

        return null;
    }

    /// <summary>Captures the results of the next commands, and returns their size.</summary>
    private long CaptureResults(int count)
    {
        var total = 0L;
        _expectedBytes /= 2;
        for (var end = _applied + count; _applied < end; _applied++)
        {
            var result = _results[_applied];
            _results[_applied] = _isResultNeeded[_applied] ? capture(result) : null;
            var size = RequestRules.SizeOf(_results[_applied] ?? result);
            _expectedBytes = Math.Max(_expectedBytes, size);
            total += size;
        }

        return total;
    }

    /// <summary>
    /// Returns whether the state machine implements ApplyBatch. If it does not, applying one command at a time is equivalent
    /// and identifies the command that failed.
    /// </summary>
    private static bool ImplementsApplyBatch(IStateMachine stateMachine)
    {
        var map = stateMachine.GetType().GetInterfaceMap(typeof(IStateMachine));
        var position = Array.FindIndex(map.InterfaceMethods, static method => method.Name == nameof(IStateMachine.ApplyBatch));
        return map.TargetMethods[position] is { } target && target.DeclaringType != typeof(IStateMachine);
    }
}
