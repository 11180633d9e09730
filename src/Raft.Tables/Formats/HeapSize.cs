namespace Raft.Tables.Formats;

/// <summary>Estimates the memory of objects in a 64-bit process, in bytes. <c>HeapUsageTests</c> measure it.</summary>
internal static class HeapSize
{
    private const int StringOverhead = 28;

    // The object, and its node in a set of failing or parked items.
    private const int RecordOverhead = 96;

    public static long Of(string? text) => text is null ? 0 : StringOverhead + (sizeof(char) * text.Length);

    public static long Of(AttemptRecord record) => record == AttemptRecord.None ? 0 : RecordOverhead + Of(record.LastError);
}
