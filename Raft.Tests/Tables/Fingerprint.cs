using Raft.Tables.Keys;

namespace Raft.Tests.Tables;

internal static class Fingerprint
{
    /// <summary>Returns what messages call the row with a key.</summary>
    public static string Of(int key) => KeyText.FingerprintOf($"{key}");
}
