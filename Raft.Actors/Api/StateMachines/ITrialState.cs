namespace Raft;

/// <summary>Lets one of the library's own states on disk save work when it only tries a restore.</summary>
internal interface ITrialState
{
    /// <summary>Reports that this open instance's files will be deleted when it is disposed, and are never read again.</summary>
    void MarkAsTrial();
}
