namespace Raft;

/// <summary>A state machine whose requests are known, so that a client can check that it has the right group.</summary>
internal interface IContractSource
{
    /// <summary>The requests; null if they are those of an application's low-level state machine, which declares none.</summary>
    RequestContract? Contract { get; }

    static RequestContract? Of(IStateMachine machine) => (machine as IContractSource)?.Contract;
}
