namespace Raft.Actors.Node.Effects;

/// <summary>The end of a life of the node, and its answers to all who wait for it.</summary>
internal sealed class LastWords(Outbox outbox)
{
    private Func<long, RaftFailure> _openOutcome = static _ => new ShuttingDown(Outcome.Unknown);

    /// <summary>Whether the node stops in good order.</summary>
    public bool IsStopping { get; set; }

    /// <summary>To those whose requests were surely not done.</summary>
    public RaftFailure NotDone { get; private set; } = new ShuttingDown(Outcome.NotDone);

    /// <summary>Whether this life has failed. The node does nothing more then.</summary>
    public bool HasFailed { get; private set; }

    /// <summary>Ends this life. The supervisor begins the next one.</summary>
    /// <param name="failure">The reason, and the answer to clients whose entries may yet be applied.</param>
    /// <param name="notDone">The answer to clients whose requests were surely not done.</param>
    public void Fail(NodeFailed failure, RaftFailure notDone)
    {
        Announce(failure, notDone);
        outbox.Stop(outbox.Self);
    }

    /// <summary>The same where Akka.Persistence stops the node by itself.</summary>
    public void Announce(NodeFailed failure, RaftFailure notDone)
    {
        (HasFailed, _openOutcome, NotDone) = (true, failure.OpenOutcome, notDone);
        outbox.Tell(outbox.Supervisor, failure);
    }

    /// <summary>To somebody whose entry may yet be applied.</summary>
    public RaftFailure OpenOutcome(long index) => _openOutcome(index);
}
