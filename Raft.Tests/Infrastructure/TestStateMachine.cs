using System.Collections.Concurrent;
using System.Text;

namespace Raft.Tests.Infrastructure;

/// <summary>A <see cref="RecordingStateMachine"/> with hooks that let a test block calls, replace results or throw.</summary>
public sealed class TestStateMachine(ConcurrentQueue<string> applied) : IStateMachine
{
    private readonly RecordingStateMachine _inner = new(applied);

    public Action<Command>? BeforeApply { get; init; }

    /// <summary>An optional function that replaces the result of each command.</summary>
    public Func<string, object?>? ResultOf { get; init; }

    public Action<IReadOnlyList<long>>? OnBatch { get; init; }

    public Func<string, object?>? QueryResultOf { get; init; }

    public object? Apply(in Command command)
    {
        BeforeApply?.Invoke(command);
        var result = _inner.Apply(in command);
        return ResultOf is null ? result : ResultOf(Encoding.UTF8.GetString(command.Bytes.Span));
    }

    public void ApplyBatch(ReadOnlySpan<Command> commands, Span<object?> results)
    {
        var indexes = new List<long>();
        for (var i = 0; i < commands.Length; i++)
        {
            indexes.Add(commands[i].Index);
            results[i] = Apply(in commands[i]);
        }

        OnBatch?.Invoke(indexes);
    }

    public object? Query(object query) =>
        QueryResultOf is null ? _inner.Query(query) : QueryResultOf(Encoding.UTF8.GetString(((ReadOnlyMemory<byte>)query).Span));

    public IStateMachineSnapshot TakeSnapshot() => _inner.TakeSnapshot();

    public IStateMachineRestore BeginRestore() => _inner.BeginRestore();
}
