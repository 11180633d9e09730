namespace Raft.Simulation.Commands;

/// <summary>The bugs in upgrades of the library.</summary>
internal sealed partial record Mutation
{
    private const string LevelChangesFile = "Node/Services/Releases/LevelChanges.cs";

    private static IEnumerable<Mutation> Levels =>
    [
        ForLevel("a configuration has the newer format too early", "Protocol/Stored/ConfigurationCodec.cs",
            "WrittenAt(configuration.Level)", "WrittenAt(GroupLevel.Newest)"),
        ForLevel("a bookmark has the newer format too early", "StateMachine/Replica/Bookmark.cs",
            "WrittenAt(Level)", "WrittenAt(GroupLevel.Newest)", "durable"),
        ForLevel("a command writes the newer state too early", "StateMachine/Applying/EntryApplier.cs",
            "Level = state.Level,", "Level = replica.SupportedLevel,", "ledger"),
        ForLevel("it rises once all members support it", "Node/Services/LeaderServices.cs",
            "_evaluationResults.ProbeIfEvaluationStalls();", "Levels.Finish(); _evaluationResults.ProbeIfEvaluationStalls();"),
        ForLevel("it rises although a member lacks it", LevelChangesFile,
            "SupportedBy(server.Id) < level", "SupportedBy(server.Id) < 0"),
        ForLevel("a new group ignores the level of a voter", "Node/Consensus/Membership/GroupBootstrapper.cs",
            "Math.Clamp(response.SupportedLevel,", "Math.Clamp(state.SupportedLevel,"),
        ForLevel("a new command is appended below it", LevelChangesFile,
            "Level < state.SupportedLevel &&", "Level < 0 &&", "ledger"),
        ForLevel("a command ends the way back", LevelChangesFile,
            "needed > GroupLevel.OfPreviousRelease", "needed > state.SupportedLevel", "ledger"),
        ForLevel("a command waits for it", LevelChangesFile, "LacksLevel = true", "LacksLevel = false", "ledger"),
        ForLevel("a snapshot loses it", "StateMachine/Loading/StateLoader.cs",
            "state.SetLevel(content.Configuration.Level);", "", "ledger"),
        ForLevel("a state on disk loses it", "StateMachine/Replica/AppliedState.cs", "Level = bookmark.Level;", "", "durable"),
        ForLevel("the previous release applies entries above it", "Node/Services/Releases/VersionSupport.cs",
            "configuration.Level <= state.SupportedLevel;", "configuration.Level > 0;", "ledger"),
    ];

    private static Mutation ForLevel(string name, string file, string original, string replacement, string? feature = null) =>
        ForProduct($"level: {name}", file, original, replacement) with { Needs = $"upgraded,{feature}" };
}
