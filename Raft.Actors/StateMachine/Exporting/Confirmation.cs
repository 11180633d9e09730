using Raft.Actors.StateMachine.Verifying;

namespace Raft.Actors.StateMachine.Exporting;

/// <summary>The result of comparing a copy of a state, such as a backup, with the states of the replicas.</summary>
internal enum CopyVerdict
{
    /// <summary>A majority of the voters has the copied state.</summary>
    Confirmed,

    /// <summary>A majority of the voters has another state.</summary>
    Outvoted,

    /// <summary>The replicas cannot be compared at all, so another attempt would not help.</summary>
    NotHashable,

    /// <summary>Too few replicas reported a comparable hash, or they disagree.</summary>
    NoMajority,
}

/// <summary>
/// Collects the hashes that the replicas report for their states at one <see cref="EntryKind.Witness"/> entry, and decides from
/// them whether a copy that was taken at that entry matches the majority.
/// </summary>
internal sealed record Confirmation(StateWitnessed Entry) : INoSerializationVerificationNeeded
{
    public const string NotHashableReason =
        "the state machine has no canonical snapshot, or raft.integrity.check-interval is off";

    /// <summary>The final responses so far: a <see cref="WitnessReport"/> or a <see cref="RaftFailure"/>.</summary>
    public ImmutableList<(ServerId Server, IRaftReply Response)> Responses { get; init; } = [];

    /// <summary>Whether the reports so far suffice for a verdict other than <see cref="CopyVerdict.NoMajority"/>.</summary>
    public bool IsDecided => FindConfirmed() is not null || IsNotHashable;

    private bool IsNotHashable =>
        Members.Count(static member => member.IsVoter && member.Check.Hash is null) >= Entry.Configuration.QuorumSize;

    private IEnumerable<CheckedMember> Members =>
        from reply in Responses
        let report = reply.Response as WitnessReport
        where report is not null
        let check = new ReplicaCheck(reply.Server, ReplicaOutcome.NotCompared, report.Hash) { IsCopy = report.IsCopy }
        select new CheckedMember(check, Entry.Configuration.IsVoter(reply.Server, report.Journal), IsIsolated: false);

    public bool HasResponseOf(ServerId server) => Responses.Exists(reply => reply.Server == server);

    /// <summary>
    /// Returns the hash that a server has reported; null if there is none, or if the server has lost its disk since the entry.
    /// Such a server applies the entry again, but its hash is not that of the state which it exported.
    /// </summary>
    public StateHash? HashOf(ServerId server) =>
        Responses.Find(reply => reply.Server == server).Response is WitnessReport report
        && Entry.Configuration.MatchesJournal(server, report.Journal)
            ? report.Hash
            : null;

    /// <summary>Judges a copy by the hash of the state from which it was taken, which is null if it is unknown.</summary>
    public CopyVerdict Judge(StateHash? copy)
    {
        if (FindConfirmed() is { } confirmed && confirmed.Format == copy?.Format)
        {
            return confirmed == copy ? CopyVerdict.Confirmed : CopyVerdict.Outvoted;
        }

        return IsNotHashable ? CopyVerdict.NotHashable : CopyVerdict.NoMajority;
    }

    /// <summary>Describes why a copy is not confirmed.</summary>
    public string Explain(CopyVerdict verdict)
    {
        var responses = string.Join("; ", Responses.Select(static reply => $"{reply.Server}: {Describe(reply.Response)}"));
        return verdict switch
        {
            CopyVerdict.NotHashable => NotHashableReason,
            CopyVerdict.Outvoted => $"the copied state differs from the majority's at index {Entry.Index} ({responses})",
            _ => $"no majority confirmed the state at index {Entry.Index} ({responses}); run 'raftctl replica verify'",
        };
    }

    private static string Describe(IRaftReply response) => response switch
    {
        WitnessReport { Hash: { } hash, IsCopy: true } => $"{hash}, copied from another server",
        WitnessReport { Hash: { } hash } => hash.ToString(),
        RaftFailure failure => failure.Message,
        _ => "no canonical snapshot",
    };

    private StateHash? FindConfirmed()
    {
        // After a deploy, even a majority may be the wrong side of a dispute.
        var isDisputed = Responses.Exists(static reply => reply.Response is WitnessReport { IsDisputed: true });
        return isDisputed ? null : CheckRules.FindConfirmed([.. Members], Entry.Configuration.Voters.Length, isDisputed: false);
    }
}
