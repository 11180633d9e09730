using System.IO.Hashing;
using System.Text;
using Raft.Actors.Protocol;
using Raft.Actors.Protocol.Stored;
using Raft.Messages;

namespace Raft.Commands.Offline;

/// <summary>The exception that is thrown when a server cannot be recovered with the requested configuration.</summary>
/// <param name="message">The reason for the refusal.</param>
internal sealed class RecoveryRefusedException(string message) : Exception(message);

/// <summary>
/// A plan to force a new configuration on a stopped server, like hashicorp/raft's <c>RecoverCluster</c>. The configuration is
/// appended as the next log entry, in a higher term. It takes effect immediately and supersedes all earlier configurations in
/// the log or in snapshots. All earlier entries are committed with it.
/// </summary>
/// <remarks>
/// Two logs that share an entry's index and term must be identical up to that entry (dissertation 3.5), and leaders unknown
/// to this server may have used the terms after its own. The new term is therefore far higher and specific to this server:
/// the next multiple of 2^32 plus a hash of the server's id and journal identity. Even if two servers are recovered, which is not
/// advised, or two directories of one server, their logs cannot mix.
/// </remarks>
internal sealed record RecoveryPlan
{
    private const int TermBits = TermLimits.ElectionBits;
    private const int OffsetBits = 20;

    private RecoveryPlan()
    {
    }

    /// <summary>The server to recover.</summary>
    public required ServerId Server { get; init; }

    /// <summary>The configuration in effect before the recovery.</summary>
    public required StoredConfiguration Before { get; init; }

    /// <summary>The configuration in effect after the recovery.</summary>
    public required Configuration Next { get; init; }

    /// <summary>The server's address after the recovery.</summary>
    public string NextAddress => Next.Find(Server)!.Address;

    /// <summary>The log index of the new configuration's entry.</summary>
    public required long Index { get; init; }

    /// <summary>The server's term before the recovery.</summary>
    public required long TermBefore { get; init; }

    /// <summary>The term of the new entry, which becomes the server's term.</summary>
    public required long Term { get; init; }

    /// <summary>
    /// The journal's last sequence number when the plan was created. The recovery fails if the journal has changed since.
    /// </summary>
    public required long LastSequenceNr { get; init; }

    /// <summary>Plans the recovery of a server, without changing its journal.</summary>
    /// <param name="server">The server whose log becomes the group's log.</param>
    /// <param name="journal">The content of the server's journal, from <see cref="StoppedServer.Read"/>.</param>
    /// <param name="next">The new configuration, in which the server must be a voter.</param>
    /// <returns>The plan to pass to <see cref="StoppedServer.RecoverAsync"/>.</returns>
    /// <exception cref="RecoveryRefusedException">
    /// The journal is damaged or has no configuration, or the server is not a voter in the new configuration.
    /// </exception>
    public static RecoveryPlan Create(ServerId server, JournalReport journal, Configuration next)
    {
        ArgumentNullException.ThrowIfNull(journal);
        ArgumentNullException.ThrowIfNull(next);
        if (!journal.Problems.IsEmpty)
        {
            throw new RecoveryRefusedException(
                $"the journal of {server} is damaged (event {journal.Problems[0].SequenceNr}: "
                + $"{journal.Problems[0].Description}), so no node can start from it; recover another server");
        }

        if (journal.Configuration is not { } before)
        {
            throw new RecoveryRefusedException(
                $"the journal of {server} has no configuration: the server was never in a group, so there is nothing to recover");
        }

        var term = NextTerm(server, journal.Journal, LastValidTerm(journal));
        var recovery = new ForcedRecovery(term, journal.LastTerm, journal.LastIndex);
        return next.IsVoter(server)
            ? new RecoveryPlan
            {
                Server = server,
                Before = before,
                Next = WithIdentities(next, before.Configuration, server, journal.Journal, recovery),
                Index = journal.LastIndex + 1,
                TermBefore = journal.Term,
                Term = recovery.Term,
                LastSequenceNr = journal.LastSequenceNr,
            }
            : throw new RecoveryRefusedException(
                $"{server} is not a voter in the new configuration ({next}); recover one of its voters, because the recovered "
                + "server's log becomes the group's");
    }

    /// <summary>
    /// Returns the journal events that perform the recovery. They must be appended in order, in one atomic write.
    /// </summary>
    /// <param name="timestamp">The entry's timestamp, in milliseconds since the Unix epoch.</param>
    internal IJournalEvent[] Events(long timestamp) =>
    [
        new HardStateChanged(Term, default),
        new EntriesAppended(
            [new LogEntry(Index, Term, EntryKind.Configuration, ConfigurationCodec.Encode(Next), default, timestamp)]),
    ];

    /// <summary>
    /// Carries the group's identity and recoveries, and the journal identities of the remaining servers, over to the new
    /// configuration.
    /// </summary>
    private static Configuration WithIdentities(
        Configuration next, Configuration before, ServerId server, JournalIdentity journal, ForcedRecovery recovery)
    {
        return new Configuration(
            [.. next.Servers.Select(known => known with { Journal = JournalOf(known.Id) })],
            before.Identity,
            before.StateMachineVersion)
        {
            Recoveries = before.Recoveries.Add(recovery),
            IsWaiting = before.IsWaiting,
            Level = before.Level,
        };

        JournalIdentity JournalOf(ServerId id) => id == server ? journal : before.Find(id)?.Journal ?? default;
    }

    /// <summary>Returns the server's highest term, ignoring a current term that exceeds the valid range.</summary>
    private static long LastValidTerm(JournalReport journal) =>
        journal.Term <= TermLimits.MaxTerm ? Math.Max(journal.Term, journal.LastTerm) : journal.LastTerm;

    private static long NextTerm(ServerId server, JournalIdentity journal, long term)
    {
        var hash = XxHash3.HashToUInt64(Encoding.ASCII.GetBytes($"{server}/{journal}"));
        var offset = (long)(hash & ((1 << OffsetBits) - 1));
        return checked((((term >> TermBits) + 1) << TermBits) + offset);
    }
}
