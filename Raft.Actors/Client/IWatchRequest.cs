namespace Raft.Actors.Client;

/// <summary>A request to a client's actor to deliver changes to a local actor. Raft.Tables adds those for typed rows.</summary>
internal interface IWatchRequest : INoSerializationVerificationNeeded
{
    IActorRef Subscriber { get; }

    /// <summary>The first revision to report, or 0 for changes from now on.</summary>
    long From { get; }

    /// <summary>Whether the watch begins with the whole state, so that it can start over without leaving a gap.</summary>
    bool CanStartOver => false;

    /// <summary>Returns a value that is equal for two requests if they watch the same keys.</summary>
    object GetScope();

    /// <summary>Reads the watch's steps without end. The watch counts as started with the first.</summary>
    IAsyncEnumerable<WatchStep> ReadStepsAsync(RaftClient client);
}
