using Raft.Actors.Protocol.Stored;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.StateMachine.Replica;

/// <summary>A command that is ready for its handler, with the ID and the predecessor that its transaction will have.</summary>
/// <param name="Proposal">The command.</param>
/// <param name="Id">The ID of its transaction.</param>
/// <param name="Predecessor">The last transaction whose writes it must see.</param>
/// <param name="Timestamp">The log's timestamp, in milliseconds since the Unix epoch.</param>
/// <param name="LogTime">The log time, in milliseconds.</param>
internal readonly record struct ChainedCommand(
    AdmittedProposal Proposal, TransactionId Id, TransactionId Predecessor, long Timestamp, long LogTime);

/// <summary>The leader's commands that wait for their evaluation. Another thread may use it while the actor waits.</summary>
internal interface ITransactionChain
{
    /// <summary>Returns the next command, which must then be appended or refused; null at the end of the batch.</summary>
    ChainedCommand? TakeNext();

    /// <summary>Appends that command's transaction.</summary>
    /// <param name="data">The entry's data, which begins with <see cref="LinkFormat.WriteHeader"/>.</param>
    /// <param name="resultBytes">The size of the result, which the command's session will retain.</param>
    /// <param name="pendingWrites">Disposed once the transaction is applied, or never will be.</param>
    void Append(EncodedPayload data, int resultBytes, IDisposable pendingWrites);

    /// <summary>Responds to that command without a log entry.</summary>
    void Refuse(RaftFailure refusal);
}
