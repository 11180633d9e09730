namespace Raft.Actors.Dispatch;

/// <summary>To an actor that asked something: what was answered.</summary>
/// <param name="Question">The asker's name for the question.</param>
/// <param name="Answer">The answer. Its sender is this message's.</param>
internal sealed record Answered(object Question, object Answer) : INoSerializationVerificationNeeded;

/// <summary>
/// Where the answers to one question of an actor come in. Servers' answers do not say what they answer, so each question has an
/// address of its own, as with <c>Ask</c>. An actor for each would cost more than all the rest.
/// </summary>
/// <param name="asker">The actor that gets the answer.</param>
/// <param name="question">The asker's name for the question.</param>
/// <param name="client">For whom it asks (<see cref="NameClient"/>).</param>
/// <param name="task">The task in this process that waits for the asker's result; null: none.</param>
internal sealed class AnswerRef(IActorRef asker, object question, ActorPath client, AnswerTask? task = null) : MinimalActorRef
{
    private readonly Lock _gate = new();
    private ActorPath? _path;
    private bool _isClosed;

    /// <summary>For whom it asks. A leader's intake gives each client a share of its own.</summary>
    public ActorPath Client => client;

    /// <summary>Made when it is first needed: only another process answers by a path.</summary>
    public override ActorPath Path
    {
        get
        {
            lock (_gate)
            {
                return _path ??= Register();
            }
        }
    }

    /// <inheritdoc />
    public override IActorRefProvider Provider => ((IInternalActorRef)asker).Provider;

    /// <summary>The name of a client for which an actor asks: <c>/temp/~{name}</c>.</summary>
    public static ActorPath NameClient(IActorRef asker, string name) =>
        ((IInternalActorRef)asker).Provider.TempContainer.Path / $"~{name}";

    /// <summary>Any further answer comes too late.</summary>
    public void Close()
    {
        lock (_gate)
        {
            _isClosed = true;
            if (_path is not null)
            {
                Provider.UnregisterTempActor(_path);
            }
        }
    }

    /// <inheritdoc />
    protected override void TellInternal(object message, IActorRef sender)
    {
        // First the asker: the next request of the task's owner must find this answered.
        asker.Tell(new Answered(question, message), sender);
        task?.Overhear(message);
    }

    private ActorPath Register()
    {
        var path = client.Parent / (Provider.TempPath().Name + client.Name);
        if (!_isClosed)
        {
            Provider.RegisterTempActor(this, path);
        }

        return path;
    }
}
