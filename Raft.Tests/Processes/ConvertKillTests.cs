using System.Diagnostics;

namespace Raft.Tests.Processes;

/// <summary>
/// Tests kill -9 at any point during <c>convert</c>: the server starts from either the old journal or the new one.
/// </summary>
[Collection(ProcessGroup.WaitingCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class ConvertKillTests(ITestOutputHelper output)
{
    // Kill times, in twentieths of the duration of a full conversion. Process startup takes most of that time.
    private static readonly int[] KillPoints = [10, 13, 15, 16, 18, 19];

    private static readonly string LargeValue = new('x', 64 * 1024);

    [Fact]
    public async Task Server_keeps_all_acknowledged_writes_when_the_journal_conversion_is_killed()
    {
        using var group = new HostGroup(output);
        await group.StartAsync();
        await using var load = new WriteLoad(group.Hosts);
        for (var number = 0; number < 200; number++)
        {
            Assert.Equal(KnownOutcome.Done, (await group.Hosts[0].Client.PutAsync($"x{number:D4}", LargeValue)).Outcome);
        }

        // The configuration of n1 does not specify a journal format, so it starts with whichever journal it finds.
        var victim = group["n1"];
        var (kind, duration) = ("sql", TimeSpan.Zero);
        foreach (var killPoint in KillPoints.Prepend(0))
        {
            await load.ProgressAsync(group);
            Assert.Equal(0, await victim.TerminateAsync());
            string[] command = ["convert", "--config", "node.conf", "--to", kind];
            if (killPoint > 0)
            {
                await victim.RunAndKillAsync(duration * killPoint / 20, command);
            }

            if (killPoint % 2 == 0)
            {
                // Run the conversion again, to completion.
                var clock = Stopwatch.StartNew();
                var (code, text) = victim.Run(command);
                duration = killPoint == 0 ? clock.Elapsed : duration;
                Assert.True(code == 0, text);
                group.Log($"{killPoint}/20: {text.Trim()}");
                kind = kind == "sql" ? "segments" : "sql";
            }

            victim.Start();
            await group.LeaderAsync();
            await load.ProgressAsync(group);
            await load.PauseAsync();
            load.Check(await group.ConvergedAsync(load.LastIndex, prefix: "w"));
            Assert.Equal(200, (await group.ConvergedAsync(load.LastIndex, prefix: "x")).Keys.Count);
            load.Resume();
        }
    }
}
