using Raft.Actors.Replication;
using Raft.Actors.Storage.Log;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.Replication;

public sealed class EntryRulesTests
{
    private static readonly PeerHeader Leader = new(ProtocolVersion.Current, "test", Server2, Server1, 5);

    [Fact]
    public void Valid_AppendEntries_passes_validation()
    {
        Assert.Null(Validate(0, 0));
        Assert.Null(Validate(7, 5));
        Assert.Null(Validate(7, 3, Entry(8, 3), Entry(9, 4), Entry(10, 5)));
        Assert.Null(Validate(7, 3, ConfigurationEntry(8, 5, new Configuration([new Server(Server1, "akka.tcp://raft@n1:1")]))));
        Assert.Null(Validate(7, 3, new LogEntry(8, 5, EntryKind.SkipEntry, SkippedEntry.Encode(3, 2), default, 0)));
    }

    [Fact]
    public void AppendEntries_with_an_invalid_index_term_or_payload_is_rejected()
    {
        AssertRejected("is out of range", long.MaxValue, 1);
        AssertRejected("is out of range", EntryRules.MaxIndex + 1, 1);
        AssertRejected("entry 7 has term 6, which is later than the leader's term 5", 7, 6);
        AssertRejected("found entry 9 where entry 8 was expected", 7, 3, Entry(9, 5));
        AssertRejected("found entry 10 where entry 9 was expected", 7, 3, Entry(8, 5), Entry(10, 5));
        AssertRejected("entry 8 has term 2, which is not between the preceding entry's term 3", 7, 3, Entry(8, 2));
        AssertRejected("entry 9 has term 4, which is not between the preceding entry's term 5", 7, 3, Entry(8, 5), Entry(9, 4));
        AssertRejected("entry 8 has term 6", 7, 3, Entry(8, 6));
        AssertRejected("entry 8 cannot be decoded", 7, 3, Unreadable(EntryKind.Configuration));
        AssertRejected("entry 8 cannot be decoded", 7, 3, Unreadable(EntryKind.SkipEntry));
    }

    private static LogEntry Unreadable(EntryKind kind) =>
        new(8, 5, kind, new EncodedPayload(PayloadFormat.Bytes, new byte[] { 200, 1 }), default, 0);

    private static void AssertRejected(string reason, long prevLogIndex, long prevLogTerm, params LogEntry[] entries) =>
        Assert.Contains(reason, Validate(prevLogIndex, prevLogTerm, entries), StringComparison.Ordinal);

    private static string? Validate(long prevLogIndex, long prevLogTerm, params LogEntry[] entries) =>
        EntryRules.GetValidationError(new AppendEntries(Leader, 1, prevLogIndex, prevLogTerm, [.. entries], 0));
}
