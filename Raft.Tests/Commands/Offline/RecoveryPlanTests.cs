using Raft.Actors.Protocol.Stored;
using Raft.Commands.Offline;
using static Raft.Tests.Infrastructure.LogBuilder;
using static Raft.Tests.Commands.Offline.JournalAuditTests;

namespace Raft.Tests.Commands.Offline;

public sealed class RecoveryPlanTests
{
    private static readonly ServerId N1 = new("n1");

    private static JournalReport Journal(long term = 3) => Audit(
        new EntriesAppended([ConfigurationEntry(1, 1, Configuration("n1", "n2", "n3")), Entry(2, 1), Entry(3, 2)]),
        new HardStateChanged(term, new ServerId("n2")));

    [Fact]
    public void Plan_appends_the_new_configuration_in_a_new_term_without_a_vote()
    {
        var next = Configuration("n1", "n4");
        var plan = RecoveryPlan.Create(N1, Journal(), next);

        Assert.Equal((4L, 3L, 2L), (plan.Index, plan.TermBefore, plan.LastSequenceNr));
        var events = plan.Events(timestamp: 7);
        Assert.Equal(new HardStateChanged(plan.Term, default), events[0]);
        var entry = Assert.Single(Assert.IsType<EntriesAppended>(events[1]).Entries);
        Assert.Equal((4L, plan.Term, EntryKind.Configuration, 7L), (entry.Index, entry.Term, entry.Kind, entry.Timestamp));
        Assert.Equal(next, ConfigurationCodec.Decode(entry.Data));
    }

    [Fact]
    public void Recovered_journal_passes_the_audit_and_has_the_new_configuration()
    {
        var next = Configuration("n1");
        var plan = RecoveryPlan.Create(N1, Journal(), next);

        var after = Audit(
            [
                new EntriesAppended([ConfigurationEntry(1, 1, Configuration("n1", "n2", "n3")), Entry(2, 1), Entry(3, 2)]),
                new HardStateChanged(3, new ServerId("n2")), .. plan.Events(0),
            ]);

        Assert.Empty(after.Problems);
        Assert.Equal(next, after.Configuration!.Configuration);
        Assert.Equal(plan.Term, after.Term);
    }

    /// <summary>
    /// One survivor may have entries from a term that another never saw. If both logs had an entry with the same index and
    /// term but different predecessors, the AppendEntries consistency check would pass and the logs would stay divergent.
    /// </summary>
    [Fact]
    public void Recovery_term_exceeds_any_term_that_other_servers_may_have_used()
    {
        var terms = new HashSet<long>();
        for (var number = 1; number <= 50; number++)
        {
            var server = new ServerId($"n{number}");
            var term = RecoveryPlan.Create(server, Journal(number), Configuration(server.Value)).Term;
            Assert.True(term >= 1L << 32);
            Assert.True(terms.Add(term));
            Assert.True(RecoveryPlan.Create(server, Journal(term), Configuration(server.Value)).Term >= term + (1 << 19));
        }
    }

    /// <summary>A server's directory may be replaced by an older one while its group is being recovered.</summary>
    [Fact]
    public void Two_directories_of_one_server_are_recovered_in_different_terms()
    {
        Assert.NotEqual(TermOf(new JournalIdentity(1)), TermOf(new JournalIdentity(2)));

        static long TermOf(JournalIdentity journal) =>
            RecoveryPlan.Create(new ServerId("n1"), Journal(5) with { Journal = journal }, Configuration("n1")).Term;
    }

    [Fact]
    public void Impossible_recovery_is_refused_with_a_reason()
    {
        Assert.Contains("was never in a group", Refusal(Audit(), "n1"), StringComparison.Ordinal);
        Assert.Contains("n1 is not a voter", Refusal(Journal(), "n2"), StringComparison.Ordinal);
        Assert.Contains("n1 is not a voter", Refusal(Journal()), StringComparison.Ordinal);
        Assert.Contains(
            "damaged (event 2: the term decreases",
            Refusal(Audit(new HardStateChanged(2, default), new HardStateChanged(1, default)), "n1"),
            StringComparison.Ordinal);

        static string Refusal(JournalReport journal, params string[] servers) =>
            Assert.Throws<RecoveryRefusedException>(() => RecoveryPlan.Create(N1, journal, Configuration(servers))).Message;
    }
}
