namespace Raft.Simulation.Scripting;

/// <summary>The scenario commands that inject network faults.</summary>
internal static class NetworkCommands
{
    public static ScenarioCommand[] All { get; } =
    [
        // Replaces all network faults with a partition: partition 1 2 | 3 4. A server that is not named is isolated.
        new("partition SERVER ... | SERVER ... [| ...]", Partition),

        // Removes all network faults.
        new("heal", static (world, _) => world.Group.Network.HealAll()),

        // Drops messages in one direction: drop 1->3 AppendEntries from 5. A * in a link matches any server.
        new("drop FROM->TO [MESSAGE [from INDEX]]", Drop),

        // Delays the messages in one direction: delay 1->3 400ms.
        new("delay FROM->TO TIME", static (world, tokens) =>
        {
            var links = TakeLinks(world, tokens);
            var time = tokens.TakeTime();
            foreach (var (from, to) in links)
            {
                world.Group.Network.Delay(from, to, time);
            }
        }),

        // Gives the second server a hint, true or false, that the first server's process is gone.
        new("suspect SERVER at SERVER", static (world, tokens) =>
        {
            var suspect = world.Server(tokens.TakeServer(), tokens.Line);
            tokens.Expect("at");
            var watcher = world.Server(tokens.TakeServer(), tokens.Line);
            var node = world.World.Paths.Node(watcher.Incarnation ?? throw tokens.Line.Error("that server was never started"));
            world.World.System.ActorSelection(node).Tell(new PeerUnreachable(suspect.Address, Attempt: 0), ActorRefs.NoSender);
        }),
    ];

    /// <summary>Partitions the network. Each server that is not listed is isolated from all others.</summary>
    private static void Partition(ScenarioWorld world, ScenarioTokens tokens)
    {
        var groups = string.Join(' ', tokens.TakeRemaining()).Split('|')
            .Select(side => side.Split(' ', StringSplitOptions.RemoveEmptyEntries)
                .Select(word => world.Server((int)tokens.ToNumber(word, "a server's number"), tokens.Line).Id).ToArray())
            .ToArray();
        world.Group.Network.HealAll();
        foreach (var from in world.Group.Servers)
        {
            foreach (var to in world.Group.Servers)
            {
                if (from != to && !groups.Any(group => group.Contains(from.Id) && group.Contains(to.Id)))
                {
                    world.Group.Network.Cut(from.Id, to.Id);
                }
            }
        }
    }

    /// <summary>
    /// Drops all messages on a link, messages of one type, or AppendEntries messages with entries at or above an index.
    /// </summary>
    private static void Drop(ScenarioWorld world, ScenarioTokens tokens)
    {
        var links = TakeLinks(world, tokens);
        var kind = tokens.IsAtEnd ? null : tokens.Take("a message type");
        if (kind is not null && !typeof(IPeerMessage).Assembly.GetTypes().Any(
            type => type.Name == kind && type.IsAssignableTo(typeof(IPeerMessage))))
        {
            throw tokens.Line.Error($"there is no message {kind} between servers");
        }

        var index = tokens.TakeIf("from") ? tokens.TakeNumber("an index") : 0;
        foreach (var (from, to) in links)
        {
            if (kind is null)
            {
                world.Group.Network.Cut(from, to);
            }
            else
            {
                world.Group.Network.Drop(from, to, message =>
                    message.GetType().Name == kind
                        && (index == 0 || (message is AppendEntries { Entries: [.., var last] } && last.Index >= index)));
            }
        }
    }

    private static IReadOnlyList<(ServerId From, ServerId To)> TakeLinks(ScenarioWorld world, ScenarioTokens tokens)
    {
        var ends = tokens.Take("a link").Split("->");
        if (ends.Length != 2)
        {
            throw tokens.Line.Error("a link is written as 1->2, 1->* or *->2");
        }

        return
        [
            .. from one in Servers(ends[0])
               from other in Servers(ends[1])
               where one != other
               select (one, other),
        ];

        IEnumerable<ServerId> Servers(string end) =>
            end == "*"
                ? world.Group.Servers.Select(static server => server.Id)
                : [world.Server((int)tokens.ToNumber(end, "a server's number"), tokens.Line).Id];
    }
}
