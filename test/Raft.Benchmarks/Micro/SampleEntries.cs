using System.Collections.Immutable;
using Raft.Actors.Protocol;
using Raft.Actors.Storage.Log;
using Raft.Messages;

namespace Raft.Benchmarks.Micro;

/// <summary>Sample log entries for the Apply step measurements and the microbenchmarks.</summary>
internal static class SampleEntries
{
    private const long SampleTimestamp = 1_700_000_000_000;

    public static EncodedPayload Payload(int bytes) => new(PayloadFormat.Bytes, new byte[bytes]);

    public static LogEntry Entry(long index, EncodedPayload data) =>
        new(index, 1, EntryKind.Command, data, default, SampleTimestamp);

    public static ImmutableArray<LogEntry> Of(int count, int bytes)
    {
        var data = Payload(bytes);
        return [.. Enumerable.Range(1, count).Select(index => Entry(index, data))];
    }

    public static LogView View(int count, int bytes)
    {
        var log = new RaftLog();
        foreach (var entry in Of(count, bytes))
        {
            log.Append(entry);
        }

        return log.View;
    }

    public static AppendEntries Append(ImmutableArray<LogEntry> entries) =>
        new(new PeerHeader(ProtocolVersion.Current, "group", new ServerId("n1"), new ServerId("n2"), 1), 1, 0, 0, entries, 0);
}
