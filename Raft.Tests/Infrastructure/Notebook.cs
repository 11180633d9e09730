namespace Raft.Tests.Infrastructure;

/// <summary>
/// A state machine that records every command in order and returns its position, so that both lost and duplicated commands
/// are detectable.
/// </summary>
/// <param name="beforeChange">A callback that runs before each command and each restore.</param>
internal sealed class Notebook(Action? beforeChange = null) : IStateMachine
{
    /// <summary>
    /// A note with this key is stored as the replica's <see cref="Signature"/> instead, so replicas with different signatures
    /// diverge.
    /// </summary>
    public const string SignedKey = "signed";

    /// <summary>A note with this key makes <see cref="Apply"/> throw.</summary>
    public const string PoisonKey = "poison";

    public static readonly Type[] Types = [typeof(Note), typeof(ReadNotes), typeof(Notes)];

    private List<string> _keys = [];

    public string Signature { get; init; } = SignedKey;

    public bool FailsSnapshots { get; init; }

    public object? Apply(in Command command)
    {
        beforeChange?.Invoke();
        var key = ((Note)command.Value!).Key;
        if (key == PoisonKey)
        {
            throw new InvalidOperationException("this note is poison");
        }

        _keys.Add(key == SignedKey ? Signature : key);
        return _keys.Count - 1;
    }

    public object? Query(object query) => new Notes([.. _keys]);

    public IStateMachineSnapshot TakeSnapshot() =>
        FailsSnapshots ? throw new IOException("a transient error") : JsonSnapshot.Of(_keys);

    public IStateMachineRestore BeginRestore()
    {
        beforeChange?.Invoke();
        return JsonSnapshot.Restore<List<string>>(keys => _keys = keys);
    }
}

public sealed record Note(string Key);

public sealed record ReadNotes;

public sealed record Notes(ImmutableArray<string> Keys);
