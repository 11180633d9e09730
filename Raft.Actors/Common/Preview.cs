namespace Raft.Actors.Common;

/// <summary>The diagnostic IDs of the features that are in preview (docs/guide/hosting.md, Preview features).</summary>
internal static class Preview
{
    public const string JournalImport = "RAFT002";
}
