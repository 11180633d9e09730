namespace Raft.Actors.Typed.Transactions;

/// <summary>Makes a query wait until the transaction that begins an epoch is applied.</summary>
internal sealed class EpochDueException()
    : Exception("the leader has yet to store the initial state, or to run OnEpochStarted; if that lasts, see its log");
