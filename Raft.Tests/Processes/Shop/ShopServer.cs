using Akka.Configuration;
using Microsoft.Extensions.Hosting;
using Raft.Hosting;

namespace Raft.Tests.Processes.Shop;

/// <summary>A server of one release of the shop, run in a child process.</summary>
internal static class ShopServer
{
    /// <summary>The types that each release lists in <c>raft.types</c>.</summary>
    public static readonly ImmutableArray<ImmutableArray<Type>> Types =
    [
        [typeof(Release1.Reserve), typeof(Release1.Reserved)],
        [typeof(Release2.Reserve), typeof(Release2.Reserved)],
        [typeof(Release3.Reserve), typeof(Release3.Cancel), typeof(Release3.Reserved)],
        [typeof(Release3.Reserve), typeof(Release3.Cancel), typeof(Release4.Reserved)],
    ];

    /// <summary>Returns the <c>raft.types</c> setting of a release.</summary>
    public static Config ConfigurationOf(int release) => ConfigurationFactory.ParseString(
        $"raft.types = [{string.Join(", ", Types[release - 1].Select(static type => $"\"{type.AssemblyQualifiedName}\""))}]");

    /// <summary>Runs until the process is asked to shut down.</summary>
    /// <param name="release">The one-based release number.</param>
    /// <param name="file">The server's configuration file.</param>
    public static async Task<int> RunAsync(int release, string file)
    {
        var config = ConfigurationOf(release).WithFallback(ConfigurationFactory.ParseString(await File.ReadAllTextAsync(file)));
        var builder = Microsoft.Extensions.Hosting.Host.CreateApplicationBuilder();
        builder.Services.AddRaft(raft => raft.AddHocon(config).AddGroup(config.GetString("raft.group"), () => Machine(release)));
        await builder.Build().RunAsync();
        return 0;
    }

    private static IStateMachine Machine(int release) => release switch
    {
        1 => new Release1.Machine(),
        2 => new Release2.Machine(),
        3 => new Release3.Machine(),
        _ => new Release4.Machine(),
    };
}
