namespace Raft.Messages;

/// <summary>The object that was decoded to validate a command, kept so that the leader need not decode it again.</summary>
internal sealed class DecodedCommand(object? value)
{
    /// <summary>The in-flight limits count only serialized bytes, so a larger command's object ends at admission.</summary>
    public const int MaxBytes = 2048;

    private bool _isTaken;

    /// <summary>The object, for the rules that decide on its admission.</summary>
    public object? Value => value;

    /// <summary>
    /// Returns the object once, and then null: a state machine may modify it, and a request may be proposed twice.
    /// </summary>
    public object? Take() => Interlocked.Exchange(ref _isTaken, true) ? null : value;
}
