namespace Raft.Simulation.Product;

/// <summary>Appends a number to a key's list.</summary>
internal sealed record AppendWrite(string Key, long Write) : ICommand<long[]>;

/// <summary>The same with a label. Only the second release has it.</summary>
internal sealed record AppendLabelled(string Key, long Write, string Label) : ICommand<long[]>;

internal sealed record GetWrites(string Key) : IQuery<long[]>;

internal sealed record GetTimers(string Key) : IQuery<long[]>;

/// <summary>What both releases store for a key: its writes, and those whose timers are pending.</summary>
internal class Folder
{
    public List<long> Writes { get; init; } = [];

    public List<long> Timers { get; init; } = [];
}

/// <summary>
/// A typed state machine. Each write is published and sent through the outbox. Some start a timer, and some cancel one.
/// </summary>
internal abstract class Desk<TFolder> : StateMachine<Table<string, TFolder>>
    where TFolder : Folder, new()
{
    private readonly TypedService _service;

    protected Desk(TypedService service)
    {
        _service = service;
        Command<AppendWrite, long[]>((append, context) => Append(append.Key, append.Write, context));
        Query<GetWrites, long[]>(query => [.. State.GetValueOrDefault(query.Key)?.Writes ?? []]);
        Query<GetTimers, long[]>(query => [.. State.GetValueOrDefault(query.Key)?.Timers ?? []]);
    }

    protected long[] Append(string key, long write, CommandContext context)
    {
        State.TryAdd(key, new TFolder());
        var folder = State[key];
        folder.Writes.Add(write);
        long[] list = [.. folder.Writes];
        _service.Order.OnAppended(key, list);
        Announce(key, list, context);

        var delay = TimeSpan.FromMilliseconds(write * 397 % 5000);
        switch (write % 4)
        {
            case 0:
                folder.Timers.Add(write);
                context.Schedule($"{write}", delay, NewRing(key, write, context.LogTime + delay, DateTimeOffset.MinValue));
                break;
            case 1:
                folder.Timers.Add(write);
                context.Schedule($"{write}", context.Timestamp + delay, NewRing(key, write, default, context.Timestamp + delay));
                break;
            case 2 when folder.Timers is [var oldest, ..]:
                folder.Timers.Remove(oldest);
                Require(context.Cancel($"{oldest}"), "a pending timer was lost", key, oldest);
                break;
        }

        return list;
    }

    protected void OnRing(string key, long write, TimeSpan logTime, DateTimeOffset time, CommandContext context)
    {
        Require(State[key].Timers.Remove(write), "a timer fired twice, or after it was cancelled", key, write);
        Require(context.LogTime >= logTime && context.Timestamp >= time, "a timer fired early", key, write);
    }

    protected abstract void Announce(string key, long[] list, CommandContext context);

    protected abstract ICommand NewRing(string key, long write, TimeSpan logTime, DateTimeOffset time);

    private void Require(bool holds, string violation, string key, long write)
    {
        if (!holds)
        {
            _service.Cluster.Report($"{violation}; write {write} of {key}");
        }
    }
}

internal static class FirstRelease
{
    [PayloadName("Notice")]
    internal sealed record Notice(string Key, long[] List);

    [PayloadName("Ring")]
    internal sealed record Ring(string Key, long Write, TimeSpan LogTime, DateTimeOffset Time) : ICommand;

    internal sealed class Page : Folder;

    internal sealed class Desk : Desk<Page>
    {
        public Desk(TypedService service)
            : base(service) => Command<Ring>((ring, context) => OnRing(ring.Key, ring.Write, ring.LogTime, ring.Time, context));

        protected override void Announce(string key, long[] list, CommandContext context)
        {
            context.Send(new Notice(key, list), orderingKey: key);
        }

        protected override ICommand NewRing(string key, long write, TimeSpan logTime, DateTimeOffset time) =>
            new Ring(key, write, logTime, time);
    }
}

/// <summary>
/// Renames types and properties, adds properties to the state, the timers and the messages, and adds a command.
/// </summary>
internal static class SecondRelease
{
    [PayloadName("Notice")]
    internal sealed record Bulletin(string Key, [PayloadName("List")] long[] Writes, int Version = 0);

    [PayloadName("Ring")]
    internal sealed record Alarm(
        [PayloadName("Key")] string Name, long Write, TimeSpan LogTime, DateTimeOffset Time, bool IsLoud = false)
        : ICommand;

    internal sealed class Page : Folder
    {
        public string? Label { get; set; }
    }

    internal sealed class Desk : Desk<Page>
    {
        private readonly int _release;

        public Desk(TypedService service, int release)
            : base(service)
        {
            _release = release;
            Command<Alarm>((alarm, context) => OnRing(alarm.Name, alarm.Write, alarm.LogTime, alarm.Time, context));
            Command<AppendLabelled, long[]>((append, context) =>
            {
                var list = Append(append.Key, append.Write, context);
                State[append.Key].Label = append.Label;
                return list;
            });
        }

        protected override void Announce(string key, long[] list, CommandContext context)
        {
            context.Send(new Bulletin(key, list, _release), orderingKey: key);
        }

        protected override ICommand NewRing(string key, long write, TimeSpan logTime, DateTimeOffset time) =>
            new Alarm(key, write, logTime, time);
    }
}
