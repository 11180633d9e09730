using Raft.Simulation.Groups;
using Raft.Simulation.Registers;
using Raft.TestKit.Network;
using Raft.TestKit.Servers;

namespace Raft.Simulation.Scripting;

/// <summary>A condition that the <c>expect</c> and <c>await</c> commands can check.</summary>
/// <param name="Usage">The syntax, whose first word is the condition's name.</param>
/// <param name="Parse">
/// Parses the arguments and returns a check. The check returns null if the condition holds, or else a description of the
/// actual state.
/// </param>
internal sealed record ScenarioFact(string Usage, Func<ScenarioWorld, ScenarioTokens, Func<string?>> Parse)
{
    public string Name => Usage.Split(' ')[0];

    public static IReadOnlyList<ScenarioFact> All { get; } =
    [
        // The server leads, or no server does.
        new("leader SERVER [term TERM] | leader none", LeaderFact),

        // The server's role: role 3 PreCandidate.
        new("role SERVER ROLE", static (world, tokens) =>
        {
            var server = world.Server(tokens.TakeServer(), tokens.Line);
            var role = tokens.Take("a role");
            return () => Compare(role, RoleOf(server));
        }),

        // The current term. In this fact and the next seven, ">=" may replace "=".
        new(
            "term SERVER = TERM",
            NumberFact(static (_, server) => CheckedGroup.Observe(server)?.Term ?? server.Disk.Durable.Term)),

        // The commit index.
        new("committed SERVER = INDEX", NumberFact(static (_, server) => CheckedGroup.Observe(server)?.CommitIndex)),

        // The last applied index.
        new("applied SERVER = INDEX", NumberFact(static (_, server) => CheckedGroup.Observe(server)?.LastApplied)),

        // The entry at which the state machine has stopped, or 0.
        new("stopped SERVER = INDEX", NumberFact(static (_, server) => CheckedGroup.Observe(server)?.StoppedAt)),

        // The last compacted index.
        new("compacted SERVER = INDEX", NumberFact(static (_, server) => CheckedGroup.Observe(server)?.Log.BaseIndex)),

        // The command version of the current configuration.
        new(
            "version SERVER = VERSION",
            NumberFact(static (_, server) => CheckedGroup.Observe(server)?.Configuration.StateMachineVersion)),

        // The number of stored snapshots, including partial ones.
        new("snapshots SERVER = COUNT", NumberFact(static (_, server) => server.Disk.Snapshots.Count)),

        // The number of snapshots that the server has begun to take or to receive.
        new("snapshots-begun SERVER = COUNT", NumberFact(static (_, server) => server.Disk.Durable.SnapshotNumber)),

        // The voters of the current configuration.
        new("voters SERVER = SERVER SERVER ...", VotersFact),

        // The terms of the entries in memory.
        new("log SERVER = TERM TERM ...", TermsFact(static server => CheckedGroup.Observe(server) is { Log: var log }
            ? Enumerable.Range(1, (int)log.LastIndex).Select(index => log.TermAt(index)!.Value)
            : null)),

        // The terms of the entries on disk.
        new("disk SERVER = TERM TERM ...", TermsFact(static server =>
            Enumerable.Range(1, (int)server.Disk.Durable.LastIndex).Select(index => server.Disk.Durable.TermAt(index)!.Value))),

        // The vote on disk.
        new("vote SERVER = SERVER | none", static (world, tokens) =>
        {
            var server = world.Server(tokens.TakeServer(), tokens.Line);
            tokens.Expect("=");
            var candidate = tokens.TakeIf("none") ? default : world.Server(tokens.TakeServer(), tokens.Line).Id;
            return () => Compare(NameOf(candidate), NameOf(server.Disk.Durable.VoteIn(server.Disk.Durable.Term)));
        }),

        // All logs end with the same index and term.
        new("logs equal", static (world, tokens) =>
        {
            tokens.Expect("equal");
            return () => world.Group.Servers.Select(
                static server => CheckedGroup.Observe(server)?.Log is { } log ? (log.LastIndex, log.LastTerm) : (-1, -1))
                .Distinct().Count() == 1 ? null : "the logs differ";
        }),

        // The values of some registers: state 3 x=5 y=0.
        new("state SERVER REGISTER=VALUE ...", StateFact),

        // The response to the named request, or to the last one. MESSAGE is a type, such as NotLeader.
        new("response [NAME] = none | VALUE | MESSAGE | done | not-done | unknown", ResponseFact),
    ];

    private static Func<string?> LeaderFact(ScenarioWorld world, ScenarioTokens tokens)
    {
        if (tokens.TakeIf("none"))
        {
            return () => world.Group.Leader is { } leader ? $"{leader.Id} leads" : null;
        }

        var server = world.Server(tokens.TakeServer(), tokens.Line);
        var term = tokens.TakeIf("term") ? tokens.TakeNumber("a term") : (long?)null;
        return () => CheckedGroup.Observe(server) is not { Role: RaftRole.Leader } state ? $"{server.Id} is {RoleOf(server)}"
            : term is { } expected && state.Term != expected ? $"it leads term {state.Term}"
            : null;
    }

    private static Func<ScenarioWorld, ScenarioTokens,
    Func<string?>> NumberFact(Func<ScenarioWorld, SimulatedServer, long?> value) =>
        (world, tokens) =>
    {
        var server = world.Server(tokens.TakeServer(), tokens.Line);
        var isAtLeast = tokens.TakeIf(">=");
        if (!isAtLeast)
        {
            tokens.Expect("=");
        }

        var expected = tokens.TakeNumber("a number");
        return () => value(world, server) is not { } found ? $"{server.Id} is {RoleOf(server)}"
            : found == expected || (isAtLeast && found > expected) ? null
            : $"it is {found}";
    };

    private static Func<ScenarioWorld, ScenarioTokens, Func<string?>> TermsFact(
        Func<SimulatedServer, IEnumerable<long>?> terms) =>
        (world, tokens) =>
    {
        var server = world.Server(tokens.TakeServer(), tokens.Line);
        tokens.Expect("=");
        var expected = string.Join(' ', tokens.TakeNumbers("a term"));
        return () => terms(server) is not { } found
            ? $"{server.Id} is {RoleOf(server)}"
            : Compare(expected, string.Join(' ', found));
    };

    private static Func<string?> StateFact(ScenarioWorld world, ScenarioTokens tokens)
    {
        var server = world.Server(tokens.TakeServer(), tokens.Line);
        var expected = tokens.TakeRemaining()
            .Select(word => word.Split('='))
            .Select(parts => parts.Length == 2
                ? (Register: parts[0], Key: ClientCommands.KeyOf(parts[0], tokens.Line),
                    Value: tokens.ToNumber(parts[1], "the value"))
                : throw tokens.Line.Error("a register's state must have the form x=5"))
            .ToArray();
        return () =>
        {
            if (server.StateMachine is not RegisterMachine machine || !server.IsUp)
            {
                return $"{server.Id} is {RoleOf(server)}";
            }

            var mismatches = expected.Where(register => machine.ValueOf(register.Key) != register.Value).ToArray();
            return mismatches.Length == 0
                ? null
                : string.Join(' ', mismatches.Select(register => $"{register.Register}={machine.ValueOf(register.Key)}"));
        };
    }

    private static Func<string?> VotersFact(ScenarioWorld world, ScenarioTokens tokens)
    {
        var server = world.Server(tokens.TakeServer(), tokens.Line);
        tokens.Expect("=");
        var expected = string.Join(
            ' ', tokens.TakeNumbers("a server's number").Select(number => world.Server((int)number, tokens.Line).Id));
        return () => CheckedGroup.Observe(server) is { } state
            ? Compare(expected, string.Join(' ', state.Configuration.Voters))
            : $"{server.Id} is {RoleOf(server)}";
    }

    private static Func<string?> ResponseFact(ScenarioWorld world, ScenarioTokens tokens)
    {
        var name = tokens.TakeIf("=") ? null : tokens.Take("a name");
        if (name is not null)
        {
            tokens.Expect("=");
        }

        var expected = tokens.Take("a response");
        var request = (name is null ? world.Client.Last : world.Client.Named(name))
            ?? throw tokens.Line.Error("nothing of that name was asked");
        return () => expected switch
        {
            "none" => request.Response is null ? null : Text(request),
            "done" => request.Response is null or RaftFailure ? Text(request) : null,
            "not-done" => request.Response is RaftFailure { Outcome: RaftOutcome.NotDone } ? null : Text(request),
            "unknown" => request.Response is RaftFailure { Outcome: RaftOutcome.Unknown } ? null : Text(request),
            _ when long.TryParse(expected, out var value) => request.Value == value ? null : Text(request),
            _ => request.Response?.GetType().Name == expected ? null : Text(request),
        };
    }

    public static string Text(ScenarioRequest request) =>
        request.Response is null
            ? "there is no response"
            : $"it is {MessageText.Of(request.Response)}{(request.Value is { } value ? $" with {value}" : string.Empty)}";

    private static string? Compare(string expected, string found) => expected == found ? null : $"it is {found}";

    private static string RoleOf(SimulatedServer server) =>
        CheckedGroup.Observe(server) is { } state ? state.Role.ToString() : server.IsUp ? "Recovering" : "down";

    private static string NameOf(ServerId server) => server.IsNone ? "none" : server.Value;
}

/// <summary>The scenario commands that check conditions.</summary>
internal static class ExpectCommands
{
    private static readonly TimeSpan AwaitTimeout = TimeSpan.FromSeconds(60);

    public static ScenarioCommand[] All { get; } =
    [
        // Checks a fact immediately.
        new("expect FACT", static (world, tokens) =>
        {
            if (ParseCheck(world, tokens)() is { } other)
            {
                throw tokens.Line.Error($"{other}; {StateText.Of(world)}");
            }
        }),

        // Advances time until a fact holds, for at most a minute.
        new("await FACT", static (world, tokens) =>
        {
            var check = ParseCheck(world, tokens);
            if (!world.Advance(AwaitTimeout, () => check() is null) && world.Group.Rules.Violations.Count == 0)
            {
                throw tokens.Line.Error($"after {AwaitTimeout.TotalSeconds} s {check()}; {StateText.Of(world)}");
            }
        }),
    ];

    private static Func<string?> ParseCheck(ScenarioWorld world, ScenarioTokens tokens)
    {
        var name = tokens.Take("a fact");
        var fact = ScenarioFact.All.FirstOrDefault(fact => fact.Name == name)
            ?? throw tokens.Line.Error(
                $"'{name}' is no fact: there are {string.Join(", ", ScenarioFact.All.Select(static fact => fact.Name))}");
        var check = fact.Parse(world, tokens);
        tokens.ExpectEnd();
        return check;
    }
}

/// <summary>Formats a one-line summary of the group's state.</summary>
internal static class StateText
{
    public static string Of(ScenarioWorld world) => string.Join("  ", world.Group.Servers.Select(static server =>
        CheckedGroup.Observe(server) is { } state
            ? $"{server.Id} {state.Role} t{state.Term} {state.Log.LastIndex}/{state.Log.LastTerm} c{state.CommitIndex}"
            : $"{server.Id} {(server.IsUp ? "reads its journal" : "down")}"));
}
