namespace Raft.Actors.Common.Dispatch;

/// <summary>Delivers a response to the actor that sent the request. The response's original sender is preserved.</summary>
/// <param name="Request">The object by which the requester identifies the request.</param>
/// <param name="Response">The response.</param>
internal sealed record ReplyReceived(object Request, object Response) : INoSerializationVerificationNeeded;

/// <summary>The response address of one request, in this process or another.</summary>
internal interface IResponseRef
{
    /// <summary>
    /// The client on whose behalf the request is sent. The leader's admission control gives each client its own share.
    /// </summary>
    ActorPath Client { get; }

    /// <summary>Whether a response is known to have an open way to the client now.</summary>
    bool IsOpen { get; }
}

/// <summary>
/// A lightweight reply address for one request. Responses carry no correlation id, so each request needs its own address, as
/// with <c>Ask</c>. A full actor per request would cost more than the request itself.
/// </summary>
/// <param name="requester">The actor that receives the response.</param>
/// <param name="request">The object by which the requester identifies the request.</param>
/// <param name="client">The client on whose behalf the request is sent (<see cref="GetClientPath"/>).</param>
/// <param name="task">The local task that awaits the request's result, if any.</param>
internal sealed class ResponseRef(IActorRef requester, object request, ActorPath client, ResponseTask? task = null)
    : MinimalActorRef, IResponseRef
{
    private readonly Lock _lock = new();
    private ActorPath? _path;
    private bool _isClosed;

    /// <inheritdoc />
    public ActorPath Client => client;

    /// <inheritdoc />
    public bool IsOpen => !Volatile.Read(ref _isClosed);

    /// <summary>
    /// The temporary actor path of this reference. It is registered lazily, because only remote senders need it.
    /// </summary>
    public override ActorPath Path
    {
        get
        {
            lock (_lock)
            {
                return _path ??= Register();
            }
        }
    }

    /// <inheritdoc />
    public override IActorRefProvider Provider => ((IInternalActorRef)requester).Provider;

    /// <summary>Returns the path that identifies a client: <c>/temp/~{name}</c>.</summary>
    public static ActorPath GetClientPath(IActorRef requester, string name) =>
        ((IInternalActorRef)requester).Provider.TempContainer.Path / $"~{name}";

    /// <summary>Unregisters the path, so that later responses from remote senders are dropped.</summary>
    public void Close()
    {
        lock (_lock)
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
        // Notify the requester first, so that it sees this response before the next request from the task's owner.
        requester.Tell(new ReplyReceived(request, message), sender);
        task?.CompleteIfFinal(message);
    }

    private ActorPath Register()
    {
        var path = ResponsePaths.Create(Provider, client.Name);
        if (!_isClosed)
        {
            Provider.RegisterTempActor(this, path);
        }

        return path;
    }
}
