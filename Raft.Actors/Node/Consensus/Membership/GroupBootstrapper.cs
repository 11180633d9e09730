using Akka.Event;
using Raft.Actors.Common.Logging;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Protocol.Stored;

namespace Raft.Actors.Node.Consensus.Membership;

/// <summary>
/// Bootstraps a group (docs/internals/membership.md, Identity). An empty server cannot tell a new group from an existing one
/// in which it has lost its disk. The coordinator, which is the initial voter with the lowest id, therefore asks every other
/// voter to confirm that it is empty too. Each does so with a durable bootstrap vote in term 1, which never has a leader. Once
/// it has all votes, the coordinator derives the group's identity and writes the first entry.
/// </summary>
/// <param name="state">The node's state.</param>
/// <param name="output">The node's output.</param>
/// <param name="needsInit">Returns whether a new group waits for an operator's <c>init</c>; null while that is undecided.</param>
internal sealed class GroupBootstrapper(NodeState state, NodeOutput output, Func<bool?> needsInit)
{
    private const long BootstrapTerm = TermLimits.BootstrapTerm;
    private const long FirstEntry = 1;

    private static readonly TimeSpan WarnAfter = BriefAbsenceFilter.GracePeriod;

    private readonly Dictionary<ServerId, JournalIdentity> _votes = [];
    private readonly ResponseEndpoint _responseEndpoint = new(state, output);
    private Configuration _planned = Configuration.Empty;
    private IActorRef? _client;
    private TimeSpan _startedAt;
    private TimeSpan _listensUntil;
    private string? _refusal;
    private bool _mustWaitForPeer;

    // A new group takes the lowest level that its voters support.
    private int _commonLevel = state.SupportedLevel;
    private bool _isComplete;
    private bool _shouldCampaign;

    /// <summary>Whether this server has never been part of a group, apart from casting a bootstrap vote.</summary>
    public bool IsEmpty => state.Log.LastIndex == 0 && state.Term <= BootstrapTerm;

    private bool MustWait => state.Settings.IsLogArchived || needsInit() != false;

    private bool IsUndecided => state.Now < _listensUntil || needsInit() is null;

    /// <summary>Delays this server's part in a bootstrap by the longest time between two campaigns of a survivor.</summary>
    public void ListenForSurvivors() => _listensUntil = state.Now + (2 * state.Settings.ElectionTimeout);

    /// <summary>Returns true once, after this server has coordinated the bootstrap and announced the first entry.</summary>
    public bool TakeFirstCampaign()
    {
        var shouldCampaign = _shouldCampaign;
        _shouldCampaign = false;
        return shouldCampaign;
    }

    /// <summary>Handles an operator's bootstrap request.</summary>
    public void OnBootstrap(Bootstrap request)
    {
        if (GetBootstrapRejection(request.Configuration) is { } reason)
        {
            output.Reply(new ConfigurationRefused(reason));
            return;
        }

        if (!output.Sender.Equals(_client))
        {
            RespondToClient(new ConfigurationRefused("the request was superseded by another bootstrap request"));
            _client = output.Sender;
        }

        Start(request.Configuration);
    }

    /// <summary>Responds to the operator's pending bootstrap request, if there is one.</summary>
    public void RespondToClient(IRaftReply response)
    {
        if (_client is { } client)
        {
            output.Tell(client, response);
        }

        _client = null;
    }

    /// <summary>Returns the reason why this server cannot bootstrap with a configuration, or null if it can.</summary>
    private string? GetBootstrapRejection(Configuration configuration)
    {
        if (!IsEmpty)
        {
            return DescribeExistingState();
        }

        if (FindSurvivor(configuration) is { } survivor)
        {
            return survivor;
        }

        if (!configuration.IsVoter(state.Self))
        {
            return $"server {state.Self} is not a voter in it ({configuration})";
        }

        if (!state.VotedFor.IsNone && state.VotedFor != CoordinatorOf(configuration))
        {
            return $"server {state.Self} has already cast its bootstrap vote for {state.VotedFor}";
        }

        if (!_planned.IsEmpty && !HasSameServers(configuration, _planned))
        {
            return $"server {state.Self} is bootstrapping with different servers: {_planned}";
        }

        return null;
    }

    private string DescribeExistingState() =>
        $"server {state.Self} already has state (term {state.Term}, last entry {state.Log.LastIndex}, group "
        + $"{state.Identity.Group})";

    // A group grows from n1, n2 and n3 to five, and those three lose their disks. They are all empty and agree to bootstrap, so
    // only n4 and n5 reveal that the group exists. The refusal is durable, because a recovery may restart all five.
    private string? FindSurvivor(Configuration configuration) =>
        state.Identity.Survivors.RemoveAll(configuration.Contains) is [var survivor, ..]
            ? $"the group already exists, and server {survivor} has its data. If it has lost its majority, recover it "
                + "(docs/operations/lost-servers.md, Lost quorum); to abandon it, stop that server and empty this one's "
                + "directory"
            : null;

    /// <summary>Remembers a candidate, which proves that the group exists.</summary>
    public void OnCandidateSeen(PeerHeader candidate)
    {
        if (!candidate.Identity.Group.IsNone)
        {
            OnSurvivorSeen(candidate.From);
        }
    }

    public void OnSurvivorSeen(ServerId survivor)
    {
        if (IsEmpty && !_planned.Contains(survivor))
        {
            state.Identity.AddSurvivor(survivor);
        }
    }

    /// <summary>
    /// Returns the bootstrap coordinator: the voter with the lowest id, so that all servers with this configuration agree on
    /// it.
    /// </summary>
    private static ServerId CoordinatorOf(Configuration configuration) =>
        configuration.Voters.MinBy(static voter => voter.Value, StringComparer.Ordinal);

    /// <summary>
    /// Returns whether two configurations have the same server ids and suffrage. Addresses are ignored, because the same
    /// address can be spelled in different ways.
    /// </summary>
    private static bool HasSameServers(Configuration left, Configuration right) =>
        left.Servers.Length == right.Servers.Length
        && left.Servers.All(server => right.Find(server.Id)?.Suffrage == server.Suffrage);

    /// <summary>Starts bootstrapping with a configuration, and retries until the group exists.</summary>
    public void Start(Configuration configuration)
    {
        if (_planned.IsEmpty)
        {
            _startedAt = state.Now;
            output.Timers.StartPeriodicTimer(NodeTick.Bootstrap, NodeTick.Bootstrap, state.Settings.HeartbeatTimeout / 4);
        }

        _planned = configuration;
        OnTick();
    }

    /// <summary>Resends the bootstrap requests that are still outstanding.</summary>
    public void OnTick()
    {
        if (!IsEmpty || _planned.IsEmpty)
        {
            output.Timers.Cancel(NodeTick.Bootstrap);
        }
        else if (CoordinatorOf(_planned) == state.Self)
        {
            RequestVotes();
            BootstrapIfAllVoted();
        }
        else if (_client is not null && _planned.Find(CoordinatorOf(_planned)) is { } coordinator)
        {
            // An operator sent the request to this server, so the coordinator may not know of it yet.
            output.Tell(coordinator, new RequestBootstrap(state.HeaderTo(coordinator.Id, BootstrapTerm), _planned));
        }
    }

    /// <summary>The reason why the group has not bootstrapped yet; null if this server is not bootstrapping one.</summary>
    public string? PendingReason
    {
        get
        {
            if (!IsEmpty || _planned.IsEmpty)
            {
                return null;
            }

            if (FindSurvivor(_planned) is { } survivor)
            {
                return survivor;
            }

            if (CoordinatorOf(_planned) is var coordinator && coordinator != state.Self)
            {
                return $"{coordinator} will bootstrap the group once every initial voter is running and empty";
            }

            if (state.Now < _listensUntil)
            {
                return "it listens for servers of an existing group before it bootstraps a new one";
            }

            if (needsInit() is null)
            {
                return "it waits until the process's other groups have read their journals";
            }

            return _refusal
                ?? $"{string.Join(", ", _planned.Voters.Where(voter => !_votes.ContainsKey(voter)))} has not responded. "
                + "A group bootstraps once every initial voter is running and empty";
        }
    }

    /// <summary>Handles a bootstrap request that another server has relayed to this server as the coordinator.</summary>
    public void OnRequestBootstrap(RequestBootstrap request)
    {
        if (GetVoteRejection(state.Self, request.Configuration) is null && _planned.IsEmpty)
        {
            Start(request.Configuration);
        }
    }

    private void RequestVotes()
    {
        CastVote(state.Self);
        var replyTo = _responseEndpoint.Open("pledges");
        var missing = _planned.Voters.Where(voter => voter != state.Self && !_votes.ContainsKey(voter)).ToArray();
        foreach (var voter in missing)
        {
            var request = new RequestBootstrapVote(state.HeaderTo(voter, BootstrapTerm), _planned);
            output.Resolve(_planned.Find(voter)!).Tell(request, replyTo);
        }

        if (missing.Length > 0 && state.Now - _startedAt >= WarnAfter && output.ShouldLog(missing[0], "bootstrap vote"))
        {
            output.Logger.Warning("{Server} cannot bootstrap the group yet: {Reason}", state.Name, PendingReason);
        }
    }

    /// <summary>Casts this server's bootstrap vote for a coordinator. It is the server's only vote in term 1.</summary>
    private void CastVote(ServerId coordinator)
    {
        if (state.VotedFor.IsNone)
        {
            state.SetTermAndVote(BootstrapTerm, coordinator);
        }

        if (coordinator == state.Self && !_votes.ContainsKey(state.Self))
        {
            // The coordinator's own vote counts only once it is durable, so that it produces the same first entry after a
            // crash.
            state.Journal.WhenDurable(
                () =>
                {
                    _votes[state.Self] = state.Identity.Journal;
                    BootstrapIfAllVoted();
                },
                key: nameof(CastVote));
        }
    }

    private string? GetVoteRejection(ServerId coordinator, Configuration configuration) =>
        GetBootstrapRejection(configuration)
        ?? (coordinator != CoordinatorOf(configuration)
            ? $"the bootstrap coordinator for {configuration} is server {CoordinatorOf(configuration)}, not {coordinator}"
            : null);

    /// <summary>
    /// Handles a coordinator's request for a bootstrap vote, which is granted only if this server is empty.
    /// </summary>
    public void OnRequestBootstrapVote(RequestBootstrapVote request)
    {
        var coordinator = request.Header.From;
        var header = state.HeaderTo(coordinator);
        if (GetVoteRejection(coordinator, request.Configuration) is { } reason)
        {
            output.Reply(new BootstrapVoteResponse(header, reason));
            return;
        }

        if (IsUndecided)
        {
            // The coordinator asks again.
            return;
        }

        if (state.VotedFor.IsNone)
        {
            output.Logger.Info(
                "{Server} voted for {Coordinator} to bootstrap with configuration {Configuration}",
                state.Name, coordinator, request.Configuration);
        }

        CastVote(coordinator);
        var sender = output.Sender;
        var vote = new BootstrapVoteResponse(header, Refusal: null)
        {
            MustWait = MustWait,
            SupportedLevel = state.SupportedLevel,
        };
        state.Journal.WhenDurable(() => output.Tell(sender, vote), key: (nameof(RequestBootstrapVote), sender));
    }

    /// <summary>Records a server's response to this coordinator's vote request.</summary>
    public void OnBootstrapVoteResponse(BootstrapVoteResponse response)
    {
        var server = response.Header.From;
        if (!IsEmpty || !_planned.IsVoter(server) || response.Header.Journal.IsNone)
        {
            return;
        }

        if (response.Refusal is { } refusal)
        {
            _refusal = $"{server} refused: {refusal}. If the group already exists, its leader will catch this server up; if "
                + "it has lost its majority, recover a server that still has data (docs/operations/lost-servers.md)";
            CancelBootstrap(refusal);
            return;
        }

        _votes[server] = response.Header.Journal;
        _mustWaitForPeer |= response.MustWait;
        _commonLevel = Math.Clamp(response.SupportedLevel, GroupLevel.First, _commonLevel);
        BootstrapIfAllVoted();
    }

    /// <summary>
    /// Fails the operator's request and cancels its bootstrap, because the group must not bootstrap after the operator was
    /// told that it did not. A bootstrap configured in <c>raft.servers</c> continues.
    /// </summary>
    private void CancelBootstrap(string refusal)
    {
        if (_client is not null)
        {
            _planned = state.Settings.InitialConfiguration.IsVoter(state.Self) ? _planned : Configuration.Empty;
            RespondToClient(new ConfigurationRefused(refusal));
        }
    }

    private void BootstrapIfAllVoted()
    {
        var hasAllVotes = !_planned.IsEmpty && _planned.Voters.All(_votes.ContainsKey);
        if (IsEmpty && hasAllVotes && !IsUndecided && FindSurvivor(_planned) is null)
        {
            WriteAndAnnounce(WithIdentities(_planned));
        }
    }

    /// <summary>
    /// Binds each voter to the journal that cast its bootstrap vote, and derives the group's identity from the result.
    /// </summary>
    private Configuration WithIdentities(Configuration configuration)
    {
        var identified = configuration.Servers.Select(server => server with { Journal = _votes.GetValueOrDefault(server.Id) });
        var first = new Configuration([.. identified]);

        // One voter suffices, or a coordinator that lacks the store's URL would let the group serve empty.
        var waits = MustWait || _mustWaitForPeer;
        return new Configuration(first.Servers, GroupIdentity.Of(first)) { IsWaiting = waits, Level = _commonLevel };
    }

    /// <summary>Writes the first entry on the coordinator and, once it is durable, sends it to the other voters.</summary>
    private void WriteAndAnnounce(Configuration configuration)
    {
        WriteFirstEntry(configuration);
        state.Journal.WhenDurable(() =>
        {
            _shouldCampaign = true;
            var others = configuration.Servers.Where(server => server.Suffrage == Suffrage.Voter && server.Id != state.Self);
            foreach (var server in others)
            {
                output.Tell(server, new BootstrapEntryWritten(state.HeaderTo(server.Id, BootstrapTerm), configuration));
            }
        });
    }

    /// <summary>Appends the group's first log entry, which the coordinator has announced, to this server's log.</summary>
    public void OnBootstrapEntryWritten(BootstrapEntryWritten written)
    {
        if (IsEmpty && state.VotedFor == written.Header.From && !written.Configuration.Identity.IsNone
            && written.Configuration.IsVoter(state.Self, state.Identity.Journal))
        {
            WriteFirstEntry(written.Configuration);
        }
    }

    private void WriteFirstEntry(Configuration configuration)
    {
        output.Logger.Info(
            "{Server} bootstrapped group {GroupIdentity} with configuration {Configuration}",
            state.Name, configuration.Identity, configuration);
        state.Identity.Join(configuration.Identity);
        var encoded = ConfigurationCodec.Encode(configuration);
        state.Append(new LogEntry(FirstEntry, BootstrapTerm, EntryKind.Configuration, encoded, default, 0));
    }

    /// <summary>Stops receiving vote responses, because the node no longer participates in the group.</summary>
    public void Stop() => _responseEndpoint.Close();

    /// <summary>
    /// Completes the bootstrap once the log is not empty, whether from the coordinator's entry or from a leader's entries or
    /// snapshot.
    /// </summary>
    public void CompleteIfBootstrapped()
    {
        if (!_isComplete && state.Log.LastIndex > 0)
        {
            Complete();
        }
    }

    private void Complete()
    {
        _isComplete = true;
        output.Timers.Cancel(NodeTick.Bootstrap);
        _responseEndpoint.Close();
        var (index, configuration) = state.Configurations.At(Math.Max(FirstEntry, state.Log.BaseIndex));

        // A server that was empty can be a voter only if it cast a bootstrap vote. So if it is a voter, the group
        // bootstrapped as planned, even if its membership has changed since.
        IRaftReply response = HasSameServers(configuration, _planned) || state.IsVoter
            ? new ConfigurationChanged(index, configuration)
            : new ConfigurationRefused($"the group already exists, with configuration {configuration}");
        state.Journal.WhenDurable(() => RespondToClient(response));
    }

    /// <summary>
    /// Handles a bootstrap vote request from discovery, which acts for the coordinator; see <see cref="OnRequestBootstrapVote"/>.
    /// </summary>
    public void OnDiscoveryVoteRequest(DiscoveryVoteRequest request)
    {
        if (GetVoteRejection(request.Coordinator, request.Configuration) is { } reason)
        {
            output.Reply(new ConfigurationRefused(reason));
            return;
        }

        CastVote(request.Coordinator);
        var client = output.Sender;
        state.Journal.WhenDurable(
            () => output.Tell(client, new DiscoveryVoteGranted(state.Self, request.Coordinator)),
            key: (nameof(DiscoveryVoteRequest), client));
    }
}
