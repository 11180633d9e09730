namespace Raft.Collections.StateMachine;

/// <summary>
/// Size limits. The state machine enforces them too, so they are part of the command format: changing one changes what a
/// replica accepts, and needs a new <see cref="KeyValueCommandCodec"/> version.
/// </summary>
internal static class KeyValueLimits
{
    /// <summary>The maximum size of a key, in bytes. Keys cannot be empty.</summary>
    public const int MaxKeyBytes = 1024 * 1024;

    /// <summary>The maximum size of a value, in bytes. Values can be empty.</summary>
    public const int MaxValueBytes = 1024 * 1024;

    /// <summary>
    /// The maximum size of a condition's expected value, in bytes. It is below <see cref="MaxValueBytes"/>, because the
    /// command also contains a key and a new value. Compare versions for larger values.
    /// </summary>
    public const int MaxExpectedValueBytes = 64 * 1024;

    /// <summary>The maximum size of a command: key, value, expected value and framing.</summary>
    public const int MaxCommandBytes = MaxKeyBytes + MaxValueBytes + MaxExpectedValueBytes + 64;

    /// <summary>The maximum time to live, in milliseconds: 3,650 days. It refuses a Unix time given as seconds.</summary>
    public const long MaxTimeToLive = 3650 * TimeSpan.MillisecondsPerDay;

    /// <summary>The maximum number of keys in a transaction.</summary>
    public const int MaxTransactionKeys = 1000;

    /// <summary>
    /// The maximum total size of the keys and values in a page, chosen to fit Akka.Remote's default frame size. A page
    /// includes its first entry even if that is larger.
    /// </summary>
    public const int MaxPageBytes = 64 * 1024;

    /// <summary>The maximum number of keys in a list result.</summary>
    public const int MaxListedKeys = 1000;

    /// <summary>The maximum total size of the keys in a list result, which always includes its first key.</summary>
    public const int MaxListedBytes = 1024 * 1024;
}
