namespace Raft.TestKit.Checking;

/// <summary>Checks a low-level state machine with a list of commands.</summary>
internal interface IMachineCheck
{
    /// <summary>
    /// The results and final state from applying the most recent command list one command at a time. The other runs are
    /// compared with them.
    /// </summary>
    (string[] Results, StateObservation End) Reference { get; }

    /// <summary>Runs all checks on a list of commands.</summary>
    /// <returns>The first failure, or null if all checks pass.</returns>
    CheckFailure? Run(IReadOnlyList<object> commands);
}
