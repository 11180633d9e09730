namespace Raft.Tests.Actors.StateMachine.Typed;

internal sealed record Remind(string Name, TimeSpan? Delay = null, DateTimeOffset? Time = null) : ICommand<DateTimeOffset>;

internal sealed record RemindMany(int Count) : ICommand;

internal sealed record Forget(string Name) : ICommand<bool>;

internal sealed record Ring(string Name) : ICommand;

internal sealed record Post(string Text, string Key = "") : ICommand;

internal sealed record Announce(string Key, int? Value, string? OtherKey = null) : ICommand<long>;

internal sealed record AnnounceText(string Key, int Length) : ICommand;

internal sealed record GetRung : IQuery<IReadOnlyList<Rung>>;

internal sealed record Rung(string Name, long Revision, DateTimeOffset Timestamp);

internal sealed record Letter(string Text);

/// <summary>A typed state machine whose commands drive each feature of the context. Its state is the timers that fired.</summary>
internal sealed class Planner : StateMachine<List<Rung>>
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
        Command<Ring>((ring, context) => State.Add(ring.Name == Poison
            ? throw new InvalidOperationException("a poison timer")
            : new Rung(ring.Name, context.Revision, context.Timestamp)));
        Command<Post>((post, context) => context.Send(new Letter(post.Text), post.Key));
        Command<Announce, long>((announce, context) =>
        {
            context.Publish(announce.Key, announce.Value);
            if (announce.OtherKey is not null)
            {
                context.Publish(announce.OtherKey, announce.Value);
            }

            return context.Revision;
        });
        Command<AnnounceText>((announce, context) => context.Publish(announce.Key, new string('x', announce.Length)));
        Query<GetRung, IReadOnlyList<Rung>>(_ => [.. State]);
    }
}
