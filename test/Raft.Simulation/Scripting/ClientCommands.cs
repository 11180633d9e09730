using Raft.Simulation.Registers;

namespace Raft.Simulation.Scripting;

/// <summary>
/// The scenario commands that send client requests. A request can be named, so that a later line can check its response:
/// <c>propose 1 x=5 as a</c>.
/// </summary>
/// <remarks>The first <c>SERVER</c> of a command is the one that receives the request.</remarks>
internal static class ClientCommands
{
    public static ScenarioCommand[] All { get; } =
    [
        // Writes one of the registers a to y. Use each value once per file. "in s 2 from 1 after 1" sends command 2 of the
        // session s, with 1 as the lowest pending sequence number, and 1 as its predecessor.
        new("propose SERVER REGISTER=VALUE [in SESSION NUMBER [from NUMBER] [after NUMBER]] [as NAME]", Propose),

        // Sends a command that makes every state machine throw.
        new("poison SERVER [in SESSION NUMBER [from NUMBER] [after NUMBER]] [as NAME]", static (world, tokens) =>
        {
            var server = world.Server(tokens.TakeServer(), tokens.Line);
            var session = tokens.TakeIf("in") ? TakeSession(world, tokens) : null;
            var command = new RegisterCommand(world.Client.History.NextId(), OperationKind.Poison, 0, 0, 0);
            world.Client.Ask(server, TakeName(tokens), new Apply(command.ToBytes()) { Session = session });
        }),

        // Asks the leader to skip an entry.
        new("skip INDEX TERM [as NAME]", static (world, tokens) =>
        {
            var skip = new SkipEntry(tokens.TakeNumber("an index"), tokens.TakeNumber("a term"));
            var leader = world.Group.Leader ?? throw tokens.Line.Error("there is no leader to send the request to");
            world.Client.Ask(leader, TakeName(tokens), skip);
        }),

        // Sends an earlier request again, to any server.
        new("again NAME at SERVER [as NAME]", static (world, tokens) =>
        {
            var first = Named(world, tokens);
            tokens.Expect("at");
            var server = world.Server(tokens.TakeServer(), tokens.Line);
            world.Client.Ask(server, TakeName(tokens), first.Request);
        }),

        // Registers a session. Its commands refer to it by the name of this request.
        new("session SERVER [as NAME]", static (world, tokens) =>
        {
            var server = world.Server(tokens.TakeServer(), tokens.Line);
            world.Client.Ask(server, TakeName(tokens), new RegisterSession());
        }),

        // Requests the first server's bootstrap vote for the second.
        new("bootstrap-vote SERVER to SERVER [times NUMBER] [as NAME]", static (world, tokens) =>
        {
            var server = world.Server(tokens.TakeServer(), tokens.Line);
            tokens.Expect("to");
            var coordinator = world.Server(tokens.TakeServer(), tokens.Line);
            var times = tokens.TakeIf("times") ? tokens.TakeNumber("a repeat count") : 1;
            world.Client.Ask(
                server, TakeName(tokens), new DiscoveryVoteRequest(coordinator.Id, world.Group.Configuration), times: times);
        }),

        // Bootstraps the group.
        new("bootstrap SERVER [as NAME]", static (world, tokens) =>
        {
            var server = world.Server(tokens.TakeServer(), tokens.Line);
            world.Client.Ask(server, TakeName(tokens), new Bootstrap(world.Group.Configuration));
        }),

        // These four read a register, each at its consistency level. The first is linearizable.
        new("read SERVER REGISTER [as NAME]", ReadCommand(ReadConsistency.Linearizable)),
        new("follower-read SERVER REGISTER [as NAME]", ReadCommand(ReadConsistency.Follower)),
        new("lease-read SERVER REGISTER [as NAME]", ReadCommand(ReadConsistency.Lease)),
        new("stale-read SERVER REGISTER [as NAME]", static (world, tokens) =>
        {
            var server = world.Server(tokens.TakeServer(), tokens.Line);
            var query = (ReadOnlyMemory<byte>)BitConverter.GetBytes(KeyOf(tokens.Take("a register"), tokens.Line));
            world.Client.Ask(server, TakeName(tokens), new Read(query, ReadConsistency.Stale));
        }),

        // Asks a server to verify its leadership.
        new("verify SERVER [as NAME]", static (world, tokens) =>
        {
            var server = world.Server(tokens.TakeServer(), tokens.Line);
            world.Client.Ask(server, TakeName(tokens), new VerifyLeader());
        }),

        // Asks a server to shut down gracefully.
        new("shutdown SERVER [as NAME]", static (world, tokens) =>
        {
            var server = world.Server(tokens.TakeServer(), tokens.Line);
            world.Client.Ask(server, TakeName(tokens), new Shutdown());
        }),

        // Asks a server to take a snapshot.
        new("snapshot SERVER [as NAME]", static (world, tokens) =>
        {
            var server = world.Server(tokens.TakeServer(), tokens.Line);
            world.Client.Ask(server, TakeName(tokens), new TakeSnapshot());
        }),

        // Asks a server to transfer its leadership.
        new("transfer SERVER [to SERVER] [as NAME]", static (world, tokens) =>
        {
            var server = world.Server(tokens.TakeServer(), tokens.Line);
            var to = tokens.TakeIf("to") ? world.Server(tokens.TakeServer(), tokens.Line).Id : default;
            world.Client.Ask(server, TakeName(tokens), new TransferLeadership(to));
        }),

        // Asks the first server for a membership change: change 1 remove 3.
        new("change SERVER add SERVER | add-nonvoter SERVER | demote SERVER | remove SERVER [force] [as NAME]", Change),
    ];

    /// <summary>Returns the key of a register. Registers are named by the letters a to y.</summary>
    public static int KeyOf(string register, ScenarioLine line) =>
        register is [>= 'a' and <= 'y'] ? register[0] - 'a' : throw line.Error($"'{register}' is not a register: use a to y");

    private static void Propose(ScenarioWorld world, ScenarioTokens tokens)
    {
        var server = world.Server(tokens.TakeServer(), tokens.Line);
        var parts = tokens.Take("an assignment").Split('=');
        if (parts.Length != 2)
        {
            throw tokens.Line.Error("an assignment must have the form x=5");
        }

        var value = tokens.ToNumber(parts[1], "the value");
        var session = tokens.TakeIf("in") ? TakeSession(world, tokens) : null;
        if (!world.Client.Write(server, TakeName(tokens), KeyOf(parts[0], tokens.Line), value, session))
        {
            throw tokens.Line.Error("a value other than 0 may be written once, so that each value identifies its write");
        }
    }

    /// <summary>Creates the command for a read that must observe all previously acknowledged writes.</summary>
    private static Action<ScenarioWorld, ScenarioTokens> ReadCommand(ReadConsistency consistency) => (world, tokens) =>
    {
        var server = world.Server(tokens.TakeServer(), tokens.Line);
        var key = KeyOf(tokens.Take("a register"), tokens.Line);
        world.Client.Read(server, TakeName(tokens), key, consistency);
    };

    /// <summary>Asks a server for a configuration change.</summary>
    private static void Change(ScenarioWorld world, ScenarioTokens tokens)
    {
        var recipient = world.Server(tokens.TakeServer(), tokens.Line);
        var change = tokens.Take("add, add-nonvoter, demote or remove");
        var server = world.Server(tokens.TakeServer(), tokens.Line);
        var force = tokens.TakeIf("force");
        world.Client.Ask(recipient, TakeName(tokens), change switch
        {
            "add" => new AddVoter(server.Id, server.Address) { Force = force },
            "add-nonvoter" => new AddNonvoter(server.Id, server.Address) { Force = force },
            "demote" => new DemoteVoter(server.Id) { Force = force },
            "remove" => new RemoveServer(server.Id) { Force = force },
            _ => throw tokens.Line.Error($"'{change}' is not a configuration change: use add, add-nonvoter, demote or remove"),
        });
    }

    /// <summary>
    /// Parses a session name, the command's sequence number, the client's lowest pending one, and the predecessor's.
    /// </summary>
    private static CommandSession TakeSession(ScenarioWorld world, ScenarioTokens tokens)
    {
        var session = Named(world, tokens);
        var number = tokens.TakeNumber("the command's sequence number");
        var lowest = tokens.TakeIf("from") ? tokens.TakeNumber("the lowest pending sequence number") : number;
        long? previous = tokens.TakeIf("after") ? tokens.TakeNumber("the previous sequence number") : null;
        return session.Response is SessionRegistered registered
            ? new CommandSession(registered.SessionId, number, lowest) { PreviousSequence = previous }
            : throw tokens.Line.Error($"there is no such session: {ScenarioFact.Text(session)}");
    }

    private static ScenarioRequest Named(ScenarioWorld world, ScenarioTokens tokens) =>
        world.Client.Named(tokens.Take("a name")) ?? throw tokens.Line.Error("nothing of that name was asked");

    private static string TakeName(ScenarioTokens tokens) => tokens.TakeIf("as") ? tokens.Take("a name") : string.Empty;
}
