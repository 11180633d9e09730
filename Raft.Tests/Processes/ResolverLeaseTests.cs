using Akka.Configuration;
using Microsoft.Extensions.Hosting;
using Raft.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes.Applications;

namespace Raft.Tests.Processes;

/// <summary>
/// Tests the lease of Akka.Cluster's split brain resolver when the member that has just used it crashes.
/// </summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class ResolverLeaseTests(ITestOutputHelper output)
{
    private const int Size = 5;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);

    [Fact]
    public async Task Cluster_survives_two_crashes_at_once_and_then_the_crash_of_its_leader()
    {
        using var directory = new TemporaryDirectory();
        // The member with the lowest address is the cluster leader, and acquires the lease.
        int[] ports = [.. HostGroup.FreePorts(Size + 1).Order()];
        var address = $"akka.tcp://raft@127.0.0.1:{ports[Size]}";
        using var group = BuildGroup(address, directory["group"]);
        await group.StartAsync();
        var members = Enumerable.Range(0, Size)
            .Select(number => new HostProcess(MemberApplication.Options(number, ports[..Size], address, directory[$"{number}"])))
            .ToList();
        try
        {
            members.ForEach(static member => member.Start());
            await UntilAsync(members, () => members.TrueForAll(member => SeesMemberCount(member, Size)));

            Crash(Size - 1);
            Crash(Size - 2);
            await UntilAsync(members, () => members.TrueForAll(member => SeesMemberCount(member, Size - 2)));

            Crash(0);
            await UntilAsync(members, () => members.TrueForAll(static member => SeesMemberCount(member, Size - 3)));

            Assert.All(members, static member => Assert.True(member.IsRunning));
        }
        finally
        {
            members.ForEach(static member => member.Dispose());
            await group.StopAsync();
        }

        void Crash(int position)
        {
            members[position].Dispose();
            members.RemoveAt(position);
        }
    }

    private static bool SeesMemberCount(HostProcess member, int count) =>
        member.Output.Split('\n').LastOrDefault(static line => line.StartsWith("members", StringComparison.Ordinal))
            == $"members {count}";

    private static IHost BuildGroup(string address, string directory)
    {
        var builder = new HostApplicationBuilder();
        builder.Services.AddRaft(raft => raft.AddLocks().AddHocon(
            ConfigurationFactory.ParseString($$"""
                raft {
                  group = locks
                  server-id = n1
                  auto-init = on
                  servers = [ { id = n1, address = "{{address}}" } ]
                  storage.directory = "{{directory}}"
                }
                akka.loglevel = WARNING
                """)));
        return builder.Build();
    }

    private async Task UntilAsync(List<HostProcess> members, Func<bool> condition)
    {
        try
        {
            await Poll.UntilAsync(() => condition() || members.Exists(static member => !member.IsRunning), Timeout);
            Assert.True(condition(), "A member has exited");
        }
        catch (Xunit.Sdk.XunitException)
        {
            Array.ForEach([.. members], member => output.WriteLine($"{member.Id}:\n{member.Output}\n{member.Error}"));
            throw;
        }
    }
}
