namespace Raft.Actors.Node.Output;

/// <summary>
/// Tracks how this incarnation of the node ends, and provides the failures that are returned to pending requests.
/// </summary>
internal sealed class NodeTermination(NodeOutput output)
{
    private Func<long, RaftFailure> _unknownOutcome = static _ => new ShuttingDown(RaftOutcome.Unknown);

    /// <summary>Whether a graceful shutdown is in progress.</summary>
    public bool IsStopping { get; set; }

    /// <summary>The failure for requests that were definitely not applied.</summary>
    public RaftFailure NotDone { get; private set; } = new ShuttingDown(RaftOutcome.NotDone);

    /// <summary>Whether this incarnation has failed. A failed node does no further work.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>Reports a failure and stops the node. The supervisor starts the next incarnation.</summary>
    /// <param name="failure">The reason, and the response for clients whose entries may still be applied.</param>
    /// <param name="notDone">The response for clients whose requests were definitely not applied.</param>
    public void Fail(NodeFailed failure, RaftFailure notDone)
    {
        ReportFailure(failure, notDone);
        output.Stop(output.Self);
    }

    /// <summary>
    /// Reports a failure to the supervisor without stopping the node, for cases in which Akka.Persistence stops it.
    /// </summary>
    public void ReportFailure(NodeFailed failure, RaftFailure notDone)
    {
        HasFailed = true;
        _unknownOutcome = failure.UnknownOutcome;
        NotDone = notDone;
        output.Tell(output.Supervisor, failure);
    }

    /// <summary>Returns the failure for a client whose entry may still be applied.</summary>
    public RaftFailure UnknownOutcome(long index) => _unknownOutcome(index);
}
