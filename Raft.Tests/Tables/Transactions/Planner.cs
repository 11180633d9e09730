namespace Raft.Tests.Tables.Transactions;

internal sealed record Remind(string Name, TimeSpan? Delay = null, DateTimeOffset? Time = null) : IRaftCommand<DateTimeOffset>;

internal sealed record RemindMany(int Count) : IRaftCommand;

internal sealed record Forget(string Name) : IRaftCommand<bool>;

internal sealed record Ring(string Name) : IRaftCommand;

internal sealed record Post(string Text, string Key = "") : IRaftCommand;

internal sealed record Announce(string Key, int? Value, string? OtherKey = null) : IRaftCommand<long>;

internal sealed record GetRung : IRaftQuery<IReadOnlyList<Rung>>;

internal sealed record Rung(string Name, long Number, DateTimeOffset Timestamp);

internal sealed record Letter(string Text);

internal sealed class Agenda
{
    /// <summary>The timers that have fired.</summary>
    public Table<long, Rung> Rung { get; } = new();

    public Table<string, int> Numbers { get; } = new();
}

/// <summary>A typed state machine whose commands drive each feature of the context.</summary>
internal sealed class Planner : TypedStateMachine<Agenda>
{
    public const string Poison = "poison";

    public Planner()
    {
        Command<Remind, DateTimeOffset>((remind, context) =>
        {
            if (remind.Time is { } time)
            {
                context.Schedule(remind.Name, time, new Ring(remind.Name));
            }
            else if (remind.Delay is { } delay)
            {
                context.Schedule(remind.Name, delay, new Ring(remind.Name));
            }

            return context.Timestamp;
        });
        Command<RemindMany>((many, context) =>
        {
            for (var number = 0; number < many.Count; number++)
            {
                context.Schedule($"{number}", TimeSpan.FromSeconds(1), new Ring($"{number}"));
            }
        });
        Command<Forget, bool>((forget, context) => context.Cancel(forget.Name));
        Command<Ring>((ring, context) => State.Rung.Add(context.TransactionNumber, ring.Name == Poison
            ? throw new InvalidOperationException("a poison timer")
            : new Rung(ring.Name, context.TransactionNumber, context.Timestamp)));
        Command<Post>((post, context) => context.Send(new Letter(post.Text), post.Key));
        Command<Announce, long>((announce, context) =>
        {
            Set(announce.Key, announce.Value);
            if (announce.OtherKey is not null)
            {
                Set(announce.OtherKey, announce.Value);
            }

            return context.TransactionNumber;
        });
        Query<GetRung, IReadOnlyList<Rung>>(_ => [.. State.Rung.Values]);
    }

    private void Set(string key, int? value)
    {
        if (value is { } number)
        {
            State.Numbers[key] = number;
        }
        else
        {
            State.Numbers.Remove(key);
        }
    }
}
