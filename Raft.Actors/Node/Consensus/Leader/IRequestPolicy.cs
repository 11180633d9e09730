using System.Diagnostics.CodeAnalysis;
using Raft.Actors.Node.Consensus.Proposals;

namespace Raft.Actors.Node.Consensus.Leader;

/// <summary>What the leader asks the services about a client's command or read.</summary>
internal interface IRequestPolicy
{
    /// <summary>Whether proposals must wait, because the log lacks the current time.</summary>
    bool HoldsProposals { get; }

    /// <summary>Whether reads must wait, because the committed entries lack the current time.</summary>
    bool HoldsReads { get; }

    /// <summary>Returns why this leader takes no such read or entry now; null if it does.</summary>
    RaftFailure? FindRefusal(IRaftRequest request, bool isRead);

    /// <summary>Checks a command on arrival, and encodes it as a proposal of the current message's sender.</summary>
    bool TryCreateProposal(
        Apply apply, bool isTimed, [NotNullWhen(true)] out Proposal? proposal, [NotNullWhen(false)] out RaftFailure? refusal);

    /// <summary>Returns whether a proposal must wait until a majority has announced the types that it supports.</summary>
    bool AwaitsCapabilities(Proposal proposal);

    /// <summary>Checks a proposal against the group when its turn has come. Returns null if it passes.</summary>
    RaftFailure? GetRejection(Proposal proposal);

    /// <summary>Takes a proposal whose outcome is computed first and appended later, and returns whether it has.</summary>
    bool TryEvaluate(Proposal proposal);

    /// <summary>Records that a proposal becomes the log's next entry, and returns that entry's contents.</summary>
    (EncodedPayload Data, ReadOnlyMemory<byte> Extensions) OnAppending(Proposal proposal);
}
