using Akka.Event;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;

namespace Raft.Tests.Actors.Node;

/// <summary>An outbox without actors that records what the node's components send, start, stop and log.</summary>
internal sealed class RecordingOutput(NodeState state) : NodeOutput(state), ITimerScheduler
{
    private readonly List<(string To, object Message)> _sent = [];
    private readonly Dictionary<string, IActorRef> _addresses = [];
    private readonly HashSet<object> _timers = [];
    private readonly RecordingLogAdapter _log = new();
    private int _lastToken;

    public List<string> Started { get; } = [];

    public List<string> Stopped { get; } = [];

    public IReadOnlyList<string> Logged => _log.All;

    public long DeletedTo { get; private set; }

    /// <summary>The name of the sender of the message that is being handled.</summary>
    public string SenderName { get; set; } = "sender";

    public override IActorRef Self => Address("node");

    public override IActorRef Sender => Address(SenderName);

    public override IActorRef Supervisor => Address("supervisor");

    // Only a replicator would use it, and Spawn starts no actor.
    public override IRemoting Remoting => null!;

    public override ILoggingAdapter Logger => _log;

    public override ITimerScheduler Timers => this;

    public IReadOnlyCollection<object> ActiveTimers => _timers;

    /// <summary>Makes <see cref="Logged"/> include informational messages, and not only warnings and errors.</summary>
    public void RecordInfo() => _log.RecordsInfo = true;

    /// <summary>
    /// Removes and returns the messages of a type that were sent to receivers whose name starts with a prefix.
    /// </summary>
    public T[] Take<T>(string to = "")
    {
        var taken = _sent.FindAll(Matches);
        _sent.RemoveAll(Matches);
        return [.. taken.Select(static sent => (T)sent.Message)];

        bool Matches((string To, object Message) sent) => sent.Message is T && sent.To.StartsWith(to, StringComparison.Ordinal);
    }

    /// <summary>Removes and returns the single message of a type, and fails unless there is exactly one.</summary>
    public T TakeSingle<T>(string to = "") => Assert.Single(Take<T>(to));

    public IActorRef Address(string name) =>
        _addresses.GetValueOrDefault(name) ?? (_addresses[name] = new RecordingActorRef(name, _sent));

    public override IActorRef Resolve(Server server) => Address(server.Id.Value);

    public override ulong NewToken() => (ulong)++_lastToken;

    public override IActorRef Spawn(Props props, string name)
    {
        Started.Add(name);
        return Address(name);
    }

    public override void Stop(IActorRef actor) => Stopped.Add(actor.Path.Name);

    public override void DeleteJournalTo(long sequenceNr) => DeletedTo = sequenceNr;

    public void StartPeriodicTimer(object key, object msg, TimeSpan interval) => _timers.Add(key);

    public void StartPeriodicTimer(object key, object msg, TimeSpan interval, IActorRef sender) => _timers.Add(key);

    public void StartPeriodicTimer(object key, object msg, TimeSpan initialDelay, TimeSpan interval) => _timers.Add(key);

    public void StartPeriodicTimer(object key, object msg, TimeSpan initialDelay, TimeSpan interval, IActorRef sender) =>
        _timers.Add(key);

    public void StartSingleTimer(object key, object msg, TimeSpan timeout) => _timers.Add(key);

    public void StartSingleTimer(object key, object msg, TimeSpan timeout, IActorRef sender) => _timers.Add(key);

    public bool IsTimerActive(object key) => _timers.Contains(key);

    public void Cancel(object key) => _timers.Remove(key);

    public void CancelAll() => _timers.Clear();

    private sealed class RecordingActorRef(string name, List<(string, object)> sent) : MinimalActorRef
    {
        public override ActorPath Path { get; } = new RootActorPath(new Address("akka", "parts")) / "user" / name;

        public override IActorRefProvider Provider => throw new NotSupportedException("there is no actor system");

        protected override void TellInternal(object message, IActorRef sender) => sent.Add((Path.Name, message));
    }

    private sealed class RecordingLogAdapter() : LoggingAdapterBase(SemanticLogMessageFormatter.Instance)
    {
        public List<string> All { get; } = [];

        public bool RecordsInfo { get; set; }

        public override bool IsDebugEnabled => false;

        public override bool IsInfoEnabled => RecordsInfo;

        public override bool IsWarningEnabled => true;

        public override bool IsErrorEnabled => true;

        protected override void NotifyLog(LogLevel logLevel, object message, Exception? cause = null) => All.Add($"{message}");
    }
}
