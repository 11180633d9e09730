namespace Raft.Actors.Node.Consensus.State;

/// <summary>
/// Thrown when a node detects a violation of Raft's safety properties. The offending message has not changed the log, and
/// gets no response.
/// </summary>
/// <param name="message">A description of the violation.</param>
/// <param name="contradictsCommitted">Whether a committed entry is contradicted.</param>
internal sealed class SafetyBrokenException(string message, bool contradictsCommitted) : Exception(message)
{
    /// <summary>Whether a committed entry is contradicted.</summary>
    public bool AffectsCommitted => contradictsCommitted;
}
