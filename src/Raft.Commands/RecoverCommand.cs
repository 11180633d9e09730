using System.CommandLine;
using System.Globalization;
using Akka.Configuration;
using Microsoft.Extensions.Configuration;
using Raft.Commands.Offline;
using Raft.Commands.Settings;
using Raft.Messages;

namespace Raft.Commands;

/// <summary>
/// The <c>recover</c> command: forces a new configuration on a stopped server after a majority of the voters was permanently
/// lost.
/// </summary>
internal static class RecoverCommand
{
    private const string Warning = """
        This makes this server's log the group's log, because the lost servers can no longer be consulted:
        - Uncommitted entries in this log become committed. Entries that are missing from it are lost, even acknowledged
          ones.
        - Run it on exactly one server: the survivor whose last log entry has the highest term and, within that term,
          the highest index (offline inspect --last 1). Restart the other survivors unchanged.
        - List only servers that still have their data: an empty server cannot vote before it has a leader. Add empty
          servers afterwards.
        - The lost servers must never be restarted with their old data.
        """;

    public static CliCommand Create(IReadOnlyDictionary<string, string> environment)
    {
        var servers = CommandHelpers.NonEmpty<string>("--servers", "The new configuration: n1@host:port,...");
        var peers = CommandHelpers.NonEmpty<string>("--peers", "A JSON file with the new configuration, instead of --servers");
        var allGroups = new Option<bool>("--all-groups") { Description = "Recover every group in the data directory" };
        var force = new Option<bool>("--force")
        {
            Description = "Count a former member as lost if it is silent or cannot be reached",
        };
        var requestedAt = new Option<DateTimeOffset?>("--requested-at")
        {
            Description = "For a script that recovers at a server's start: when the operator asked for it",
        };
        var yes = CommandHelpers.Yes();
        var command = new CliCommand(
            "recover", "Force a new configuration on a stopped server after the permanent loss of a majority")
        {
            servers, peers, allGroups, force, requestedAt, yes,
        };
        return StoppedServerCommand.Create(command, environment, async (parsed, config) =>
        {
            var next = (parsed.GetValue(servers), parsed.GetValue(peers)) switch
            {
                ({ } list, null) => FromList(list, config),
                (null, { } file) => PeersFile.Read(file),
                _ => throw new UsageException(
                    "recover needs the new configuration: either --servers n1@host:port,... or --peers FILE"),
            };
            if (parsed.GetValue(allGroups) && next.Servers.Length > 1)
            {
                throw new UsageException(
                    "--all-groups is for a sole survivor, because another one may have a newer log in some group. Recover each "
                    + "group (Raft__Group=NAME) on the survivor that 'status' names for it");
            }

            var groups = parsed.GetValue(allGroups) ? StoppedServerCommand.AllGroups(config) : [config];

            // Plan for all groups first, so that a refusal leaves every one unchanged.
            var plans = Array.ConvertAll(groups, group => Plan(group, next, parsed.GetValue(requestedAt), parsed.Output()));
            foreach (var (group, plan) in groups.Zip(plans))
            {
                var name = StoppedServerCommand.Group(group);
                var network = WithBindAddress(group, plan, ServerConfiguration.Load(environment)["Raft:Listen"]);
                var members = new FormerMembers(network, name, plan, parsed.Output()) { IgnoresSilent = parsed.GetValue(force) };
                Refuse(name, await members.FindObjectionAsync(TimeProvider.System));
            }

            return await RunAsync(groups, plans, parsed.GetValue(yes), parsed.Output(), parsed.Error());
        });
    }

    private static async Task<int> RunAsync(
        Config[] groups, RecoveryPlan[] plans, bool isConfirmed, TextWriter output, TextWriter error)
    {
        if (!isConfirmed)
        {
            await output.WriteLineAsync(Warning);
            await error.WriteLineAsync("nothing was changed; add --yes to proceed");
            return ExitCode.Failure;
        }

        foreach (var (group, plan) in groups.Zip(plans))
        {
            using var server = StoppedServerCommand.Open(group);
            await server.RecoverAsync(plan, TimeProvider.System);
        }

        await output.WriteLineAsync($"done; you may start {plans[0].Server} now");
        await output.WriteLineAsync(
            "A group with timers or an outbox starts paused. Once the lost servers are gone for good, run 'raftctl timer resume' "
            + "and 'raftctl outbox resume'");
        return ExitCode.Success;
    }

    private static void Refuse(string group, string? objection)
    {
        if (objection is not null)
        {
            throw new RecoveryRefusedException($"group {group} was not recovered, because {objection}");
        }
    }

    private static RecoveryPlan Plan(Config group, Configuration next, DateTimeOffset? requestedAt, TextWriter output)
    {
        using var server = StoppedServerCommand.Open(group);
        var report = server.Read();
        var plan = RecoveryPlan.Create(server.Server, report, next);
        if (server.FindSnapshotDamage(report) is { } damage)
        {
            throw new RecoveryRefusedException(damage);
        }

        if (requestedAt is { } time)
        {
            Refuse(server.Group, RecoveryObjections.FindOutdatedRequest(report, time, TimeProvider.System.GetUtcNow()));
        }

        output.WriteLine(FormatPlan(server, report, plan));
        return plan;
    }

    /// <summary>Reads servers from a list, <c>n1@host:port,…</c>, in the form of Raft__Servers.</summary>
    private static Configuration FromList(string servers, Config config)
    {
        var list = new ConfigurationBuilder().AddInMemoryCollection([new("Raft:Servers", servers)]).Build();
        return RaftSettingsReader.ServersOf(ServerConfiguration.WithRaftSection(config, list));
    }

    /// <summary>Applies <c>Raft:Listen</c>, with the address that the server has after its recovery.</summary>
    private static Config WithBindAddress(Config config, RecoveryPlan plan, string? listen)
    {
        KeyValuePair<string, string?>[] keys = [new("Raft:Listen", listen), new("Raft:Address", plan.NextAddress)];
        return listen is null
            ? config
            : ServerConfiguration.WithRaftSection(config, new ConfigurationBuilder().AddInMemoryCollection(keys).Build());
    }

    private static string FormatPlan(StoppedServer server, JournalReport report, RecoveryPlan plan) => string.Create(
        CultureInfo.InvariantCulture,
        $"""
        server   {server.Server} of group {server.Group}, {server.Location}
        log      ends with entry {report.LastIndex} of term {report.LastTerm}
        before   {plan.Before.Configuration} (entry {plan.Before.Index})
        after    {plan.Next} (entry {plan.Index})
        term     {plan.TermBefore}, then {plan.Term}
        """);
}
