using Akka.Cluster;
using Akka.Cluster.Hosting;
using Akka.Configuration;
using Akka.Hosting;
using Microsoft.Extensions.Hosting;
using Raft.Hosting;

namespace Raft.Tests.Processes.Applications;

/// <summary>
/// An Akka.Cluster member, run in a child process, whose split brain resolver stores its lease in a remote group. It prints
/// the number of members on every change.
/// </summary>
internal static class MemberApplication
{
    /// <summary>Returns the options for a process that runs one member.</summary>
    /// <param name="number">The member's zero-based number. Member 0 forms the cluster.</param>
    /// <param name="ports">The ports of all members.</param>
    /// <param name="group">The address of the group's server.</param>
    /// <param name="directory">The working directory.</param>
    public static HostOptions Options(int number, int[] ports, string group, string directory) => new()
    {
        Id = $"m{number}",
        Assembly = "Raft.Tests.dll",
        ProgramDirectory = AppContext.BaseDirectory,
        Command = "cluster-member",
        Directory = directory,
        Http = new Uri("http://127.0.0.1:1"),
        Configuration = $$"""
            akka {
              loglevel = WARNING
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{ports[number]}} }
              cluster.split-brain-resolver { stable-after = 4s, down-all-when-unstable = 30s }
            }
            application { seed = "akka.tcp://app@127.0.0.1:{{ports[0]}}", group = "{{group}}" }
            """,
    };

    public static async Task<int> RunAsync(string file)
    {
        var config = ConfigurationFactory.ParseString(await File.ReadAllTextAsync(file));
        var builder = new HostApplicationBuilder();
        builder.Services.AddRaft(raft => raft.AddLocks().AddSplitBrainResolver().AddHocon($$"""
            raft { client-only = on, servers = [{ id = n1, address = "{{config.GetString("application.group")}}" }] }
            akka { loglevel = WARNING, remote.dot-netty.tcp.hostname = 127.0.0.1 }
            """));
        builder.Services.AddAkka("app", akka => akka
            .AddHocon(config, HoconAddMode.Prepend)
            .WithClustering(new ClusterOptions { SeedNodes = [config.GetString("application.seed")] })
            .WithActors(static (system, _) => system.ActorOf(Props.Create(static () => new MemberCount()))));
        await builder.Build().RunAsync();
        return Environment.ExitCode;
    }

    private sealed class MemberCount : UntypedActor
    {
        private readonly Akka.Cluster.Cluster _cluster = Akka.Cluster.Cluster.Get(Context.System);
        private readonly HashSet<Address> _members = [];

        protected override void PreStart() => _cluster.Subscribe(
            Self, ClusterEvent.SubscriptionInitialStateMode.InitialStateAsEvents,
            typeof(ClusterEvent.MemberUp), typeof(ClusterEvent.MemberRemoved));

        protected override void OnReceive(object message)
        {
            _ = message switch
            {
                ClusterEvent.MemberUp up => _members.Add(up.Member.Address),
                ClusterEvent.MemberRemoved removed => _members.Remove(removed.Member.Address),
                _ => false,
            };
            Console.WriteLine($"members {_members.Count}");
        }
    }
}
