using System.Globalization;
using System.Runtime.CompilerServices;
using Npgsql;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>
/// Runs three hosts on one PostgreSQL server. Do not deploy them this way: they all fail with the database, and recover with
/// it.
/// </summary>
[Collection(ProcessGroup.WaitingCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class PostgresHostTests(ITestOutputHelper output)
{
    [PostgresFact]
    [Trait("Category", ProcessGroup.Smoke)]
    public async Task Group_on_PostgreSQL_survives_a_kill_and_recovers_from_a_database_hang_and_restart()
    {
        // The test stops the PostgreSQL server, so it needs its own.
        using var postgres = new PostgresFixture(allowExternalServer: false);
        using var group = new HostGroup(output, options => options with
        {
            Files = [RepositoryFile("hocon/postgres.conf")],
            Configuration = options.Configuration + $$"""
                raft.storage { provider = postgres, connection-string = "{{postgres.ConnectionString}}" }
                """,
        });
        await group.StartAsync();
        await using var load = new WriteLoad(group.Hosts);
        await load.ProgressAsync(group);

        var killed = await group.LeaderAsync();
        killed.Kill();
        await load.ProgressAsync(group);
        killed.Start();
        await AssertConvergesAsync(group, load);
        var processes = group.Hosts.Select(static host => host.ProcessId).ToArray();

        // The journal hangs: no server can commit, and none may claim to be the leader.
        var server = ProcessAndChildren(postgres.ServerProcessId());
        server.ForEach(static process => Spawner.Send(process, Signal.Stop));
        try
        {
            await group.EventuallyAsync(async () =>
                Assert.DoesNotContain(
                    await Task.WhenAll(group.Hosts.Select(static host => host.Client.StatusAsync())),
                    static view => view?.Role == "leader"));
        }
        finally
        {
            server.ForEach(static process => Spawner.Send(process, Signal.Continue));
        }

        await AssertConvergesAsync(group, load);
        group.Log($"after the hang: {load}");

        // The journal fails.
        postgres.Stop();
        try
        {
            await group.EventuallyAsync(async () => Assert.All(
                await Task.WhenAll(group.Hosts.Select(static host => host.Client.ReadyAsync())), static ready =>
                    Assert.NotEqual(200, ready.Status)));
        }
        finally
        {
            postgres.Restart();
            NpgsqlConnection.ClearAllPools();
        }

        await AssertConvergesAsync(group, load);
        group.Log($"after the database restart: {load}");
        Assert.Equal(processes, group.Hosts.Select(static host => host.ProcessId));
        Assert.All(group.Hosts, static host => Assert.False(host.HasExited));
    }

    private static async Task AssertConvergesAsync(HostGroup group, WriteLoad load)
    {
        var healed = await group.EventuallyAsync(() => group.LeaderAsync());
        group.Log($"a leader was elected after {healed}");
        await load.ProgressAsync(group);
        await load.PauseAsync();
        load.Check(await group.ConvergedAsync(load.LastIndex));
        await load.CheckListsAsync(group);
        load.Resume();
    }

    /// <summary>Returns the ids of a process and its children. Each PostgreSQL session is a child process.</summary>
    private static List<int> ProcessAndChildren(int parent)
    {
        var family = new List<int> { parent };
        foreach (var directory in Directory.GetDirectories("/proc").Where(
            static path => char.IsAsciiDigit(Path.GetFileName(path)[0])))
        {
            try
            {
                // The format is "pid (name) state parent …", and the name may contain any character.
                var stat = File.ReadAllText(Path.Combine(directory, "stat"));
                if (int.Parse(stat[(stat.LastIndexOf(')') + 2)..].Split(' ')[1], CultureInfo.InvariantCulture) == parent)
                {
                    family.Add(int.Parse(Path.GetFileName(directory), CultureInfo.InvariantCulture));
                }
            }
            catch (IOException)
            {
                // The process has exited in the meantime.
            }
        }

        return family;
    }

    private static string RepositoryFile(string name, [CallerFilePath] string here = "") =>
        Path.GetFullPath(Path.Combine(Path.GetDirectoryName(here)!, "..", "..", name));
}
