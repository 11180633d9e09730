namespace Raft.Actors.Dispatch;

/// <summary>
/// The answer of an actor of this process, as a task. Akka's <c>Ask</c> gives each question a path that other systems can find.
/// Nobody looks for this one.
/// </summary>
/// <param name="asked">The actor to ask.</param>
/// <param name="isFinal">Whether something that others told whom was asked is the answer, whatever that one makes of it.</param>
internal sealed class AnswerTask(IActorRef asked, Predicate<object> isFinal) : MinimalActorRef
{
    private readonly TaskCompletionSource<object> _answer = new(TaskCreationOptions.RunContinuationsAsynchronously);

    /// <summary>The first thing that was told.</summary>
    public Task<object> Answer => _answer.Task;

    /// <inheritdoc />
    public override ActorPath Path => asked.Path;

    /// <inheritdoc />
    public override IActorRefProvider Provider => ((IInternalActorRef)asked).Provider;

    /// <summary>The asked actor has been told this, and may take a while until its turn comes.</summary>
    public void Overhear(object message)
    {
        if (isFinal(message))
        {
            _answer.TrySetResult(message);
        }
    }

    /// <inheritdoc />
    protected override void TellInternal(object message, IActorRef sender) => _answer.TrySetResult(message);
}
