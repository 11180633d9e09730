using Raft.Actors.Protocol.Payloads;
using Raft.Hosting.Health;
using Raft.Tables;
using Raft.Tables.Formats;
using Raft.Tables.Outbox;
using Raft.Tables.Timers;
using Raft.Tables.Transactions;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Outbox;

/// <summary>A simulated group whose outbox attempts a test watches, and ends when and how it likes.</summary>
internal sealed class PostOffice
{
    public PostOffice(int servers, OutboxSettings? outbox = null, string name = "test")
    {
        Settings = new RaftSettings { Group = name, ServerId = new("n1"), Outbox = outbox ?? new OutboxSettings() };
        Group = new ScriptedGroup(servers, static () => new Scripted<int>(), environment => environment with
        {
            Settings = environment.Settings with { Outbox = Settings.Outbox, Timers = Settings.Timers },
            Layer = new TypedLayer { Outbox = Handlers.ForGroup(name) with { DeliverAsync = Begin } },
        });
    }

    public ScriptedGroup Group { get; }

    /// <summary>The settings of the servers that start from now on.</summary>
    public RaftSettings Settings { get; set; }

    /// <summary>The types and options of the servers that start from now on. These handlers are never called.</summary>
    public OutboxHandlers Handlers { get; set; } = new OutboxHandlers().Add<Letter>(static (_, _) => Task.CompletedTask);

    public List<Attempt> Attempts { get; } = [];

    /// <summary>Sees each attempt when it begins. By default, the attempt succeeds.</summary>
    public Action<Attempt> OnAttempt { get; set; } = static attempt => attempt.Succeed();

    public IEnumerable<string> Tried => Attempts.Select(static attempt => attempt.Text);

    public IEnumerable<string> Delivered =>
        Attempts.Where(static attempt => attempt.End.Task.IsCompletedSuccessfully).Select(static attempt => attempt.Text);

    public AppliedRows Rows => ((TypedStateMachine)Group.Leader.StateMachine!).Rows;

    public string? Problem => HealthRules.FindEffectProblem(Group.Metrics.Effects, TimeSpan.Zero, Settings);

    public static RunScript Command(Action<CommandContext> handler) => Scripts.Command<object>((_, context) =>
    {
        handler(context);
        return null;
    });

    public void Do(Action<CommandContext> handler) => Group.Do((object _, CommandContext context) => handler(context));

    public void Post(string text, string key = "") => Do(context => context.Send(new Letter(text), key));

    public void PostWithOwnKeys(string text, int count) =>
        Do(context => Enumerable.Range(0, count).ToList().ForEach(number => context.Send(new Letter(text), $"{text} {number}")));

    public void Restart() => Group.Deploy(static () => new Scripted<int>());

    /// <summary>Lets time pass, and restarts the servers that die meanwhile. Returns how many did.</summary>
    public int Supervise(int seconds)
    {
        var deaths = 0;
        for (var second = 0; second < seconds; second++)
        {
            Group.Advance(seconds: 1);
            deaths += Group.Group.Servers.Count(static server => !server.IsUp);
            Group.Group.Servers.ForEach(Group.Group.Start);
        }

        return deaths;
    }

    /// <summary>Kills the leader's process, which may call further handlers before its turn ends.</summary>
    public void KillLeader()
    {
        if (Group.Group.Leader is { } leader)
        {
            Group.Group.Kill(leader);
        }
    }

    public void SetPaused(EffectKinds kinds, bool isPaused) => Operate(EffectChangeFormat.WritePause(kinds, isPaused));

    public void ChangeOldest(EffectAction action) =>
        Operate(EffectChangeFormat.WriteChanges([new(MessageRows.MessageKey(Rows.Outbox.Oldest!.Id), action)]));

    public void RetryTimer(string name) => Operate(EffectChangeFormat.WriteChanges(
        [new(TimerRows.TimerKey(name), EffectAction.Retry) { TimerNumber = Rows.Timers.Find(name)!.Id.Number }]));

    public byte[] BackUp() => Group.BackUp();

    public void Restore(byte[] backup) => Group.Restore(backup);

    private void Operate(byte[] command)
    {
        Assert.IsType<Applied>(Group.Ask(new Apply(command)));
        Group.Advance(seconds: 1);
    }

    private Task Begin(OutboxDelivery delivery, CancellationToken cancellationToken)
    {
        var body = TypedPayloads.CodecOf([typeof(Letter), typeof(Ring)]).Decode(delivery.Payload);
        var attempt = new Attempt(delivery.Id, (body as Letter)?.Text ?? ((Ring)body!).Name, delivery.Attempt, cancellationToken);
        Attempts.Add(attempt);
        OnAttempt(attempt);
        return attempt.End.Task;
    }

    public sealed record Attempt(string Id, string Text, int Number, CancellationToken Token)
    {
        public TaskCompletionSource End { get; } = new();

        public void Succeed() => End.SetResult();

        public void Fail() => End.SetException(new IOException("no such address"));
    }
}
