using System.Globalization;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes.Members;

namespace Raft.Tests.Processes;

/// <summary>
/// Runs five processes, each with an Akka.Cluster member and a server of the group that stores the split brain resolver's
/// lease, and partitions the network into sides of two and three.
/// </summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class LeaseMajorityTests(ITestOutputHelper output)
{
    private const int Size = 5;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(90);

    // Each network partition takes half a minute. Run with RAFT_TEST_CUTS=20 after changing the lease code.
    private static readonly int Cuts =
        int.Parse(Environment.GetEnvironmentVariable("RAFT_TEST_CUTS") ?? "1", CultureInfo.InvariantCulture);

    [RootFact]
    public async Task Exactly_one_side_of_a_split_cluster_survives_and_the_other_rejoins()
    {
        using var directory = new TemporaryDirectory();
        using var network = new NamespaceNetwork(Size);
        var members = Enumerable.Range(1, Size).Select(number => Member(number, network, directory)).ToImmutableArray();
        try
        {
            foreach (var member in members)
            {
                member.Start();
            }

            for (var cut = 1; cut <= Cuts; cut++)
            {
                await UntilAsync(members, () => members.All(static member => LastValue(member, "members") == "5"));

                // The cluster may form before the group has elected a leader.
                HostProcess leader = null!;
                await UntilAsync(members, () => (leader = members.FirstOrDefault(IsLeader)!) is not null);

                // In every other round the group's leader is on the minority side.
                var others = members.Remove(leader).Shuffle().ToArray();
                HostProcess[] minority = cut % 2 == 1 ? [leader, others[0]] : others[..2];
                var majority = members.Except(minority).ToArray();
                var incarnations = members.ToDictionary(
                    static member => member, static member => LastValue(member, "incarnation"));
                foreach (var (one, other) in minority.SelectMany(one => majority.Select(other => (Number(one), Number(other)))))
                {
                    network.Cut(one, other);
                    network.Cut(other, one);
                }

                await UntilAsync(
                    members, () => (Survives(minority) && IsDown(majority)) || (Survives(majority) && IsDown(minority)));
                output.WriteLine(
                    $"network partition {cut}: {(Survives(minority) ? "two" : "three")} survived, the leader was {leader.Id}");
                network.Heal();

                bool IsLeader(HostProcess member) => member.Id == LastValue(members[0], "leader");
                bool Survives(HostProcess[] side) => side.All(member =>
                    LastValue(member, "incarnation") == incarnations[member] && LastValue(member, "members") == $"{side.Length}");
                bool IsDown(HostProcess[] side) => side.All(member => LastValue(member, "incarnation") != incarnations[member]);
            }

            await UntilAsync(members, () => members.All(static member => LastValue(member, "members") == "5"));
        }
        finally
        {
            Array.ForEach([.. members], static member => member.Dispose());
        }
    }

    private static int Number(HostProcess member) => member.Id[^1] - '0';

    /// <summary>Returns the value in the last output line of a member that starts with the given key.</summary>
    private static string LastValue(HostProcess member, string key) => member.Output.Split('\n')
        .LastOrDefault(line => line.StartsWith(key + " ", StringComparison.Ordinal))?.Trim()[(key.Length + 1)..]
        ?? string.Empty;

    private async Task UntilAsync(ImmutableArray<HostProcess> members, Func<bool> condition)
    {
        try
        {
            await Poll.UntilAsync(condition, Timeout);
        }
        catch (Xunit.Sdk.XunitException)
        {
            Array.ForEach([.. members], member => output.WriteLine($"{member.Id}:\n{member.Output}\n{member.Error}"));
            throw;
        }
    }

    private static HostProcess Member(int number, NamespaceNetwork network, TemporaryDirectory directory) => new(new HostOptions
    {
        Id = $"n{number}",
        Assembly = "Raft.Tests.dll",
        ProgramDirectory = AppContext.BaseDirectory,
        Command = "member",
        Directory = directory[$"{number}"],
        Http = new Uri("http://127.0.0.1:1"),
        Namespace = network[number],
        Wrapper = network[number].Wrapper,
        Configuration = new MemberConfiguration
        {
            Number = number,
            Size = Size,
            Server = static of => $"{NamespaceNetwork.Address(of)}:4053",
            App = static of => $"{NamespaceNetwork.Address(of)}:4054",
            FormsCluster = number == 1,
        }.ToString(),
    });
}
