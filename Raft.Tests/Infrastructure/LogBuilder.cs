using Raft.Actors.Protocol.Stored;
using Raft.Actors.Storage.Log;

namespace Raft.Tests.Infrastructure;

/// <summary>Builds logs from the terms of their entries, as the Raft paper draws them. The first entry has index 1.</summary>
internal static class LogBuilder
{
    public static readonly ServerId Server1 = new("n1");
    public static readonly ServerId Server2 = new("n2");
    public static readonly ServerId Server3 = new("n3");

    /// <summary>Creates a command entry whose payload is all zeros.</summary>
    public static LogEntry Entry(long index, long term, int bytes = 0) =>
        new(index, term, EntryKind.Command, new EncodedPayload(PayloadFormat.Bytes, new byte[bytes]), default, 0);

    /// <summary>Creates a command entry whose payload is UTF-8 text.</summary>
    public static LogEntry Entry(long index, long term, string text) =>
        new(
            index,
            term,
            EntryKind.Command,
            new EncodedPayload(PayloadFormat.Bytes, System.Text.Encoding.UTF8.GetBytes(text)),
            default,
            0);

    public static LogEntry ConfigurationEntry(long index, long term, Configuration configuration) =>
        new(index, term, EntryKind.Configuration, ConfigurationCodec.Encode(configuration), default, 0);

    /// <summary>Creates consecutive entries with the given terms, starting at an index.</summary>
    public static ImmutableArray<LogEntry> Entries(long firstIndex, params long[] terms) =>
        [.. terms.Select((term, offset) => Entry(firstIndex + offset, term))];

    public static void Append(this RaftLog log, ImmutableArray<LogEntry> entries)
    {
        foreach (var entry in entries)
        {
            log.Append(entry);
        }
    }

    /// <summary>Creates a log whose entries have the given terms.</summary>
    public static RaftLog LogOf(params long[] terms)
    {
        var log = new RaftLog();
        log.Append(Entries(1, terms));
        return log;
    }

    /// <summary>Repeats a term for the given number of entries.</summary>
    public static long[] Times(int count, long term) => [.. Enumerable.Repeat(term, count)];

    public static long[] TermsOf(LogView log) => [.. AllOf(log).Select(static entry => entry.Term)];

    public static LogEntry[] AllOf(LogView log) => [.. log.Slice(log.FirstIndex, int.MaxValue, long.MaxValue)];

    /// <summary>Returns the voter ids n1, n2 and so on.</summary>
    public static ImmutableArray<ServerId> Voters(int count) =>
        [.. Enumerable.Range(1, count).Select(static number => new ServerId($"n{number}"))];

    public static TimeSpan Milliseconds(double milliseconds) => TimeSpan.FromMilliseconds(milliseconds);

    public static ImmutableArray<LogEntry> Slice(this LogView log, long from, int maxEntries, long maxBytes) =>
        new LogReader(null!, ActorRefs.Nobody, null!).Slice(log, from, maxEntries, maxBytes);
}
