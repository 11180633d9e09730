using Raft.Simulation.Registers;

namespace Raft.Simulation.Scripting;

/// <summary>
/// The scenario commands that send client requests. A request can be named, so that a later line can check its response:
/// <c>propose 1 x=5 as a</c>.
/// </summary>
internal static class ClientCommands
{
    public static ScenarioCommand[] All { get; } =
    [
        new("propose SERVER REGISTER=VALUE [in SESSION NUMBER [from NUMBER]] [as NAME]", Propose),
        new("poison SERVER [in SESSION NUMBER] [as NAME]", static (world, words) =>
        {
            var server = world.Server(words.TakeServer(), words.Line);
            var session = words.TakeIf("in") ? TakeSession(world, words) : null;
            var command = new RegisterCommand(world.Client.History.NextId(), OperationKind.Poison, 0, 0, 0);
            world.Client.Ask(server, TakeName(words), new Apply(command.ToBytes()) { Session = session });
        }),
        new("skip INDEX TERM [as NAME]", static (world, words) =>
        {
            var skip = new SkipEntry(words.TakeNumber("an index"), words.TakeNumber("a term"));
            var leader = world.Group.Leader ?? throw words.Line.Error("there is no leader to send the request to");
            world.Client.Ask(leader, TakeName(words), skip);
        }),
        new("again NAME at SERVER [as NAME]", static (world, words) =>
        {
            var first = Named(world, words);
            words.Expect("at");
            var server = world.Server(words.TakeServer(), words.Line);
            world.Client.Ask(server, TakeName(words), first.Request);
        }),
        new("session SERVER [as NAME]", static (world, words) =>
        {
            var server = world.Server(words.TakeServer(), words.Line);
            world.Client.Ask(server, TakeName(words), new RegisterSession());
        }),
        new("pledge SERVER to SERVER [times NUMBER] [as NAME]", static (world, words) =>
        {
            var server = world.Server(words.TakeServer(), words.Line);
            words.Expect("to");
            var coordinator = world.Server(words.TakeServer(), words.Line);
            var times = words.TakeIf("times") ? words.TakeNumber("a repeat count") : 1;
            world.Client.Ask(
                server, TakeName(words), new PledgeBootstrap(coordinator.Id, world.Group.Configuration), times: times);
        }),
        new("bootstrap SERVER [as NAME]", static (world, words) =>
        {
            var server = world.Server(words.TakeServer(), words.Line);
            world.Client.Ask(server, TakeName(words), new Bootstrap(world.Group.Configuration));
        }),
        new("read SERVER REGISTER [as NAME]", ReadCommand(ReadConsistency.Linearizable)),
        new("follower-read SERVER REGISTER [as NAME]", ReadCommand(ReadConsistency.Follower)),
        new("lease-read SERVER REGISTER [as NAME]", ReadCommand(ReadConsistency.Lease)),
        new("stale-read SERVER REGISTER [as NAME]", static (world, words) =>
        {
            var server = world.Server(words.TakeServer(), words.Line);
            var query = (ReadOnlyMemory<byte>)BitConverter.GetBytes(KeyOf(words.Take("a register"), words.Line));
            world.Client.Ask(server, TakeName(words), new Read(query, ReadConsistency.Stale));
        }),
        new("verify SERVER [as NAME]", static (world, words) =>
        {
            var server = world.Server(words.TakeServer(), words.Line);
            world.Client.Ask(server, TakeName(words), new VerifyLeader());
        }),
        new("shutdown SERVER [as NAME]", static (world, words) =>
        {
            var server = world.Server(words.TakeServer(), words.Line);
            world.Client.Ask(server, TakeName(words), new Shutdown());
        }),
        new("snapshot SERVER [as NAME]", static (world, words) =>
        {
            var server = world.Server(words.TakeServer(), words.Line);
            world.Client.Ask(server, TakeName(words), new TakeSnapshot());
        }),
        new("transfer SERVER [to SERVER] [as NAME]", static (world, words) =>
        {
            var server = world.Server(words.TakeServer(), words.Line);
            var to = words.TakeIf("to") ? world.Server(words.TakeServer(), words.Line).Id : default;
            world.Client.Ask(server, TakeName(words), new TransferLeadership(to));
        }),
        new("change SERVER add SERVER | add-nonvoter SERVER | demote SERVER | remove SERVER [force] [as NAME]", Change),
    ];

    /// <summary>Returns the key of a register. Registers are named by the letters a to y.</summary>
    public static int KeyOf(string register, ScenarioLine line) =>
        register is [>= 'a' and <= 'y'] ? register[0] - 'a' : throw line.Error($"'{register}' is not a register: use a to y");

    private static void Propose(ScenarioWorld world, ScenarioWords words)
    {
        var server = world.Server(words.TakeServer(), words.Line);
        var parts = words.Take("an assignment").Split('=');
        if (parts.Length != 2)
        {
            throw words.Line.Error("an assignment must have the form x=5");
        }

        var value = words.ToNumber(parts[1], "the value");
        var session = words.TakeIf("in") ? TakeSession(world, words) : null;
        if (!world.Client.Write(server, TakeName(words), KeyOf(parts[0], words.Line), value, session))
        {
            throw words.Line.Error("a value other than 0 may be written once, so that each value identifies its write");
        }
    }

    /// <summary>Creates the command for a read that must observe all previously acknowledged writes.</summary>
    private static Action<ScenarioWorld, ScenarioWords> ReadCommand(ReadConsistency consistency) => (world, words) =>
    {
        var server = world.Server(words.TakeServer(), words.Line);
        var key = KeyOf(words.Take("a register"), words.Line);
        world.Client.Read(server, TakeName(words), key, consistency);
    };

    /// <summary>Asks a server for a configuration change.</summary>
    private static void Change(ScenarioWorld world, ScenarioWords words)
    {
        var asked = world.Server(words.TakeServer(), words.Line);
        var change = words.Take("add, add-nonvoter, demote or remove");
        var server = world.Server(words.TakeServer(), words.Line);
        var force = words.TakeIf("force");
        world.Client.Ask(asked, TakeName(words), change switch
        {
            "add" => new AddVoter(server.Id, server.Address) { Force = force },
            "add-nonvoter" => new AddNonvoter(server.Id, server.Address) { Force = force },
            "demote" => new DemoteVoter(server.Id) { Force = force },
            "remove" => new RemoveServer(server.Id) { Force = force },
            _ => throw words.Line.Error($"'{change}' is not a configuration change: use add, add-nonvoter, demote or remove"),
        });
    }

    /// <summary>
    /// Parses a session name, the command's sequence number, and the client's lowest pending sequence number.
    /// </summary>
    private static CommandSession TakeSession(ScenarioWorld world, ScenarioWords words)
    {
        var session = Named(world, words);
        var number = words.TakeNumber("the command's sequence number");
        return session.Answer is SessionRegistered registered
            ? new CommandSession(
                registered.SessionId, number, words.TakeIf("from") ? words.TakeNumber("the lowest pending sequence number") : number)
            : throw words.Line.Error($"there is no such session: {ScenarioFact.Text(session)}");
    }

    private static Asked Named(ScenarioWorld world, ScenarioWords words) =>
        world.Client.Named(words.Take("a name")) ?? throw words.Line.Error("nothing of that name was asked");

    private static string TakeName(ScenarioWords words) => words.TakeIf("as") ? words.Take("a name") : string.Empty;
}
