using Raft.Actors.StateMachine.Messages;

namespace Raft.Actors.StateMachine.Applying;

/// <summary>
/// A reusable batch of commands and their results. The commands are applied in one call, or one at a time if the state
/// machine does not implement ApplyBatch.
/// </summary>
/// <param name="capture">Copies a result before the next command can change it.</param>
internal sealed class CommandBatch(Func<object?, object?> capture)
{
    // The arrays start small and grow on demand, because a process may host a thousand idle groups.
    private Command[] _commands = new Command[4];
    private object?[] _results = new object?[4];
    private bool[] _isResultNeeded = new bool[4];
    private int _count;
    private bool? _supportsBatching;

    /// <summary>The results in command order. Valid after <see cref="ApplyTo"/>.</summary>
    public ReadOnlySpan<object?> Results => _results.AsSpan(0, _count);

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
    }

    /// <summary>Applies the batch's commands to the state machine.</summary>
    /// <param name="stateMachine">The state machine. It must be the same on every call.</param>
    /// <returns>Null on success; otherwise the exception and the range of commands that caused it.</returns>
    public StateMachineFault? ApplyTo(IStateMachine stateMachine)
    {
        var length = (_supportsBatching ??= ImplementsApplyBatch(stateMachine)) ? Math.Max(_count, 1) : 1;
        for (var first = 0; first < _count; first += length)
        {
            try
            {
                stateMachine.ApplyBatch(_commands.AsSpan(first, length), _results.AsSpan(first, length));
            }
            catch (Exception exception)
            {
                var last = _commands[first + length - 1].Index;
                return new StateMachineFault(_commands[first].Index, _commands[first].Term, last, exception);
            }

            for (var position = first; position < first + length; position++)
            {
                _results[position] = _isResultNeeded[position] ? capture(_results[position]) : null;
            }
        }

        return null;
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
