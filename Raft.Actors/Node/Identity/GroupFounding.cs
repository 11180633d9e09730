using Akka.Event;
using Raft.Actors.Elections;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.State;
using Raft.Actors.Serialization;

namespace Raft.Actors.Node.Identity;

/// <summary>
/// Beginning a group (docs/architecture.md, Identity). An empty server cannot know whether a group stands already, whose
/// disks were lost. So the first voter of the first configuration, by its id, asks each of the others whether it is empty
/// too. Each pledges itself to this founder, durably, by its vote in term 1: nobody leads term 1, so that the vote is free
/// for this. With all pledges the founder makes the group's identity and writes the first entry.
/// </summary>
internal sealed class GroupFounding(NodeState state, Outbox outbox)
{
    private const long FoundingTerm = 1;
    private const long FirstEntry = 1;

    private static readonly TimeSpan SayWhatIsAwaitedAfter = TimeSpan.FromSeconds(5);

    private readonly Dictionary<ServerId, JournalIdentity> _pledges = [];
    private readonly QuestionBox _box = new(state, outbox);
    private Configuration _planned = Configuration.Empty;
    private IActorRef? _client;
    private TimeSpan _since;
    private string? _refusal;
    private bool _hasEnded;

    /// <summary>Whether this server has never had a part in a group, but for a pledge to let one begin.</summary>
    public bool IsEmpty => state.Log.LastIndex == 0 && state.Term <= FoundingTerm;

    /// <summary>An operator wants the group to begin.</summary>
    public void OnBootstrap(Bootstrap request)
    {
        if (WhyNoBootstrap(request.Configuration) is { } reason)
        {
            outbox.Reply(new ConfigurationRefused(reason));
            return;
        }

        if (!outbox.Sender.Equals(_client))
        {
            AnswerClient(new ConfigurationRefused("another request to begin the group came"));
            _client = outbox.Sender;
        }

        Begin(request.Configuration);
    }

    /// <summary>Answers the operator who wants the group to begin, if one waits.</summary>
    public void AnswerClient(IRaftReply answer)
    {
        if (_client is { } client)
        {
            outbox.Tell(client, answer);
        }

        _client = null;
    }

    /// <summary>Why this server cannot have a part in a first configuration; null where it can.</summary>
    private string? WhyNoBootstrap(Configuration configuration) =>
        !IsEmpty ? StateInWords()
        : !configuration.IsVoter(state.Self) ? $"server {state.Self} would not vote in it ({configuration})"
        : !VotingRule.IsFree(state.VotedFor, FounderOf(configuration))
            ? $"server {state.Self} has pledged itself to {state.VotedFor}"
        : !_planned.IsEmpty && !HasSameServers(configuration, _planned)
            ? $"server {state.Self} would begin with other servers: {_planned}"
        : null;

    private string StateInWords() =>
        $"server {state.Self} has state already "
        + $"(term {state.Term}, last entry {state.Log.LastIndex}, group {state.Identity.Group})";

    /// <summary>The founder: the first voter by its id, so that all who know the configuration agree on it.</summary>
    private static ServerId FounderOf(Configuration configuration) =>
        configuration.Voters.MinBy(static voter => voter.Value, StringComparer.Ordinal);

    /// <summary>Addresses may be written in different ways.</summary>
    private static bool HasSameServers(Configuration one, Configuration other) =>
        one.Servers.Length == other.Servers.Length
        && one.Servers.All(server => other.Find(server.Id)?.Suffrage == server.Suffrage);

    /// <summary>Goes about beginning the group, until it has begun.</summary>
    public void Begin(Configuration configuration)
    {
        if (_planned.IsEmpty)
        {
            _since = state.Now;
            outbox.Timers.StartPeriodicTimer(NodeTick.Founding, NodeTick.Founding, state.Settings.HeartbeatTimeout / 4);
        }

        _planned = configuration;
        OnTick();
    }

    /// <summary>Handles what other servers say of a beginning.</summary>
    /// <returns>False where the message is about something else.</returns>
    public bool Handle(object message)
    {
        switch (message)
        {
            case RequestFounding request:
                OnRequestFounding(request);
                return true;
            case RequestPledge request:
                OnRequestPledge(request);
                return true;
            case PledgeResponse response:
                OnPledgeResponse(response);
                return true;
            case BeginGroup begin:
                OnBeginGroup(begin);
                return true;
            case NodeTick.Founding:
                OnTick();
                return true;
            default:
                return false;
        }
    }

    /// <summary>Asks again those that have not answered.</summary>
    private void OnTick()
    {
        if (!IsEmpty || _planned.IsEmpty)
        {
            outbox.Timers.Cancel(NodeTick.Founding);
        }
        else if (FounderOf(_planned) == state.Self)
        {
            AskForPledges();
            BeginWhenAllPledged();
        }
        else if (_client is not null && _planned.Find(FounderOf(_planned)) is { } founder)
        {
            // An operator told this server; the founder need not know it yet.
            outbox.Tell(founder, new RequestFounding(state.HeaderTo(founder.Id, FoundingTerm), _planned));
        }
    }

    /// <summary>The reason why the group has not begun; null where this server is not about to begin one.</summary>
    public string? InWords =>
        !IsEmpty || _planned.IsEmpty ? null
        : FounderOf(_planned) is var founder && founder != state.Self
            ? $"{founder} is to begin the group, once each of its first voters is up and empty"
        : _refusal ?? $"{string.Join(", ", _planned.Voters.Where(voter => !_pledges.ContainsKey(voter)))} has not answered. "
            + "A group begins when each of its first voters is up and empty";

    /// <summary>Another server was told to begin a group whose founder this one is.</summary>
    private void OnRequestFounding(RequestFounding request)
    {
        if (WhyNoPledge(state.Self, request.Configuration) is null && _planned.IsEmpty)
        {
            Begin(request.Configuration);
        }
    }

    private void AskForPledges()
    {
        Pledge(state.Self);
        var box = _box.Open("pledges");
        var missing = _planned.Voters.Where(voter => voter != state.Self && !_pledges.ContainsKey(voter)).ToArray();
        foreach (var voter in missing)
        {
            var request = new RequestPledge(state.HeaderTo(voter, FoundingTerm), _planned);
            outbox.Resolve(_planned.Find(voter)!).Tell(request, box);
        }

        if (missing.Length > 0 && state.Now - _since >= SayWhatIsAwaitedAfter && outbox.ShouldLog(missing[0], "pledge"))
        {
            outbox.Logger.Warning("{0} does not begin the group yet: {1}", state.Name, InWords);
        }
    }

    /// <summary>The vote of term 1, which is given once.</summary>
    private void Pledge(ServerId founder)
    {
        if (state.VotedFor.IsNone)
        {
            state.EnterTerm(FoundingTerm, founder);
        }

        if (founder == state.Self && !_pledges.ContainsKey(state.Self))
        {
            // The founder's own counts when it is durable, so that whatever happens it makes the same first entry again.
            state.Journal.WhenDurable(
                () =>
                {
                    _pledges[state.Self] = state.Identity.Journal;
                    BeginWhenAllPledged();
                },
                key: nameof(Pledge));
        }
    }

    private string? WhyNoPledge(ServerId founder, Configuration configuration) =>
        WhyNoBootstrap(configuration)
        ?? (founder != FounderOf(configuration)
            ? $"server {FounderOf(configuration)} is to begin with {configuration}, and not {founder}"
            : null);

    /// <summary>A founder asks whether this server is empty too.</summary>
    private void OnRequestPledge(RequestPledge request)
    {
        var founder = request.Header.From;
        var header = state.HeaderTo(founder);
        if (WhyNoPledge(founder, request.Configuration) is { } reason)
        {
            outbox.Reply(new PledgeResponse(header, reason));
            return;
        }

        if (state.VotedFor.IsNone)
        {
            outbox.Logger.Info("{0} leaves it to {1} to begin the group with {2}", state.Name, founder, request.Configuration);
        }

        Pledge(founder);
        var sender = outbox.Sender;
        state.Journal.WhenDurable(
            () => outbox.Tell(sender, new PledgeResponse(header, Refusal: null)), key: (nameof(RequestPledge), sender));
    }

    /// <summary>A server has answered this founder.</summary>
    private void OnPledgeResponse(PledgeResponse response)
    {
        var server = response.Header.From;
        if (!IsEmpty || !_planned.IsVoter(server) || response.Header.Journal.IsNone)
        {
            return;
        }

        if (response.Refusal is { } refusal)
        {
            _refusal = $"{server} refuses: {refusal}. If a group stands, this server is filled up by its leader; "
                + "if its majority was lost, a server that has data must be recovered (docs/repair.md)";
            GiveUpBootstrap(refusal);
            return;
        }

        _pledges[server] = response.Header.Journal;
        BeginWhenAllPledged();
    }

    /// <summary>
    /// The client is told that it was not done, and so it must not be done later. A beginning by the settings goes on.
    /// </summary>
    private void GiveUpBootstrap(string refusal)
    {
        if (_client is not null)
        {
            _planned = state.Settings.InitialConfiguration.IsVoter(state.Self) ? _planned : Configuration.Empty;
            AnswerClient(new ConfigurationRefused(refusal));
        }
    }

    private void BeginWhenAllPledged()
    {
        if (IsEmpty && !_planned.IsEmpty && _planned.Voters.All(_pledges.ContainsKey))
        {
            WriteAndTell(WithIdentities(_planned));
        }
    }

    /// <summary>Each vote belongs to the journal that pledged. The group's identity follows from these.</summary>
    private Configuration WithIdentities(Configuration configuration)
    {
        var identified = configuration.Servers.Select(server => server with { Journal = _pledges.GetValueOrDefault(server.Id) });
        var first = new Configuration([.. identified]);
        return new Configuration(first.Servers, GroupIdentity.Of(first));
    }

    /// <summary>The founder's part: the first entry, and when it is durable the same for all who pledged themselves.</summary>
    private void WriteAndTell(Configuration configuration)
    {
        WriteFirstEntry(configuration);
        state.Journal.WhenDurable(() =>
        {
            var others = configuration.Servers.Where(server => server.Suffrage == Suffrage.Voter && server.Id != state.Self);
            foreach (var server in others)
            {
                outbox.Tell(server, new BeginGroup(state.HeaderTo(server.Id, FoundingTerm), configuration));
            }
        });
    }

    /// <summary>The founder has begun the group.</summary>
    private void OnBeginGroup(BeginGroup begin)
    {
        if (IsEmpty && state.VotedFor == begin.Header.From && !begin.Configuration.Identity.IsNone
            && begin.Configuration.IsVoter(state.Self, state.Identity.Journal))
        {
            WriteFirstEntry(begin.Configuration);
        }
    }

    private void WriteFirstEntry(Configuration configuration)
    {
        outbox.Logger.Info("{0} begins group {1} with {2}", state.Name, configuration.Identity, configuration);
        state.Identity.Join(configuration.Identity);
        var encoded = ConfigurationCodec.Encode(configuration);
        state.Append(new LogEntry(FirstEntry, FoundingTerm, EntryKind.Configuration, encoded, default, 0));
    }

    /// <summary>The node takes no part any more.</summary>
    public void Stop() => _box.Close();

    /// <summary>Ends once the log has begun: by the founder's entry, or by a leader's entries or snapshot.</summary>
    public void EndIfBegun()
    {
        if (!_hasEnded && state.Log.LastIndex > 0)
        {
            End();
        }
    }

    private void End()
    {
        _hasEnded = true;
        outbox.Timers.Cancel(NodeTick.Founding);
        _box.Close();
        var (index, configuration) = state.Configurations.At(Math.Max(FirstEntry, state.Log.BaseIndex));

        // An empty server has a vote only where it has pledged itself: then the group began as planned, and has changed since.
        IRaftReply answer = HasSameServers(configuration, _planned) || state.IsVoter
            ? new ConfigurationChanged(index, configuration)
            : new ConfigurationRefused($"a group stands already, with {configuration}");
        state.Journal.WhenDurable(() => AnswerClient(answer));
    }

    /// <summary>A discovery asks, in a founder's place; see <see cref="OnRequestPledge"/>.</summary>
    public void OnPledgeBootstrap(PledgeBootstrap request)
    {
        if (WhyNoPledge(request.Coordinator, request.Configuration) is { } reason)
        {
            outbox.Reply(new ConfigurationRefused(reason));
            return;
        }

        Pledge(request.Coordinator);
        var client = outbox.Sender;
        state.Journal.WhenDurable(
            () => outbox.Tell(client, new BootstrapPledged(state.Self, request.Coordinator)),
            key: (nameof(PledgeBootstrap), client));
    }
}
