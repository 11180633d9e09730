namespace Raft;

/// <summary>A state machine whose queries refer to parts with their own revisions, as the slots of a partition do.</summary>
internal interface IRevisionSource
{
    /// <summary>Returns the revision of the part that a query reads; null if that is the group's.</summary>
    long? GetRevision(object query);
}
