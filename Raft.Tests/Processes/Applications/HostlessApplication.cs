using Akka.Configuration;
using Raft.Tests.Hosting;

namespace Raft.Tests.Processes.Applications;

/// <summary>A server without a generic host, as shown in the README, run in a child process.</summary>
internal static class HostlessApplication
{
    public static async Task<int> RunAsync(string file)
    {
        var config = ConfigurationFactory.ParseString(await File.ReadAllTextAsync(file));
        var system = RaftSystem.Create("raft", config);
        system.StartRaft(static () => new BinaryCounter());
        Console.WriteLine("runs");
        await system.WhenTerminated;
        Console.WriteLine("has ended");
        return 0;
    }
}
