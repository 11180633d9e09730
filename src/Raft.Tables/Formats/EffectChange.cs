namespace Raft.Tables.Formats;

/// <summary>The replicated history of the attempts to deliver a message, or to fire a timer.</summary>
/// <param name="Version">Increases with each change, so that a repeated command cannot undo a later one.</param>
/// <param name="Attempts">The number of recorded attempts since it was created, or since an operator's retry.</param>
/// <param name="Unfinished">The number of consecutive attempts whose start was logged, but not their end.</param>
/// <param name="IsParked">Whether it waits for an operator.</param>
/// <param name="LastError">Why the last attempt failed; null if none has.</param>
internal sealed record AttemptRecord(int Version, int Attempts, int Unfinished, bool IsParked, string? LastError)
{
    /// <summary>The number of unfinished attempts after which a handler is presumed to kill its process.</summary>
    public const int MaxUnfinished = 2;

    /// <summary>
    /// The number of one handler's messages or timers that may be parked for crashing the process (see <see cref="IsFatal"/>)
    /// before its other messages or timers are held back.
    /// </summary>
    public const int MaxFatalPerHandler = 3;

    public const string FatalError = "one leader after another was lost while its handler ran, so it may crash its process, for "
        + "example with a stack overflow or by exhausting the memory. While three are parked this way, its others are held back";

    private const int MaxErrorLength = 500;
    private const int BriefErrorLength = 32;

    public static readonly AttemptRecord None = new(0, 0, 0, false, null);

    /// <summary>
    /// Whether the message or timer was parked because its attempts began but never ended, so that its handler is presumed to
    /// crash the process.
    /// </summary>
    public bool IsFatal => IsParked && Unfinished >= MaxUnfinished;

    public AttemptRecord WithError(string error) => this with { LastError = Truncate(error, MaxErrorLength) };

    /// <summary>
    /// Shortens the error, for use while memory is short. Failures cannot be refused, and a million full errors would take
    /// several times the memory of their timers or messages. The server's log has the rest.
    /// </summary>
    public AttemptRecord Abbreviate() => this with { LastError = Truncate(LastError, BriefErrorLength) };

    private static string? Truncate(string? text, int length) => text?.Length > length ? $"{text[..(length - 1)]}…" : text;
}

internal enum EffectAction : byte
{
    /// <summary>Deletes a message that was delivered, or a message or timer that an operator drops.</summary>
    Remove,

    /// <summary>Forgets the failed attempts, and makes the next one due. It does nothing if none has failed.</summary>
    Retry,

    /// <summary>Replaces the record of the attempts, unless that is as new, or parked.</summary>
    Record,

    /// <summary>Lets a timer that is due wait for another minute.</summary>
    Postpone,

    /// <summary>Deletes the timer that has a name now, even if it has fired and scheduled itself again meanwhile.</summary>
    Cancel,
}

/// <summary>A change to a pending message or timer. It does nothing if that is gone.</summary>
/// <param name="Key">The key of its row.</param>
/// <param name="Action">What to do.</param>
internal sealed record EffectChange(ReadOnlyMemory<byte> Key, EffectAction Action)
{
    /// <summary>
    /// The number of the transaction that scheduled the timer, so that a later one with its name is left alone.
    /// </summary>
    public long TimerNumber { get; init; }

    /// <summary>The type that the timer's command must have, for <see cref="EffectAction.Cancel"/>; null for any.</summary>
    public string? TimerType { get; init; }

    /// <summary>The new record, for <see cref="EffectAction.Record"/>.</summary>
    public AttemptRecord Record { get; init; } = AttemptRecord.None;
}
