using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Raft.Benchmarks.Processes;
using Raft.Hosting;

namespace Raft.Benchmarks.Deploys;

/// <summary>Three web applications with default settings, each of which hosts some release of the registry.</summary>
internal sealed class RegistryProcesses(string directory) : ProcessGroup(directory, Servers)
{
    private const int Servers = 3;
    private const string Anyone = "anyone";

    private readonly int[] _httpPorts = FreePorts(Servers);

    /// <summary>The release of the servers that start from now on, from 1 to 3.</summary>
    public int Release { get; set; } = 1;

    public static async Task<int> RunNodeAsync(string[] settings)
    {
        var builder = WebApplication.CreateBuilder(settings);
        builder.Configuration["Raft:AutoInit"] = "true";
        var release = builder.Configuration.GetValue<int>("Release");
        builder.Logging.AddConsole(static console => console.LogToStandardErrorThreshold = LogLevel.Trace);
        builder.Logging.SetMinimumLevel(LogLevel.Error);
        builder.Services.AddAuthorizationBuilder().AddPolicy(Anyone, static policy => policy.RequireAssertion(static _ => true));
        builder.Services.AddRaft(raft => raft.AddGroup("registry", CreateMachine));
        await using var web = builder.Build();
        web.MapRaft(read: Anyone, operate: Anyone);
        web.MapPost("/add", static (long first, int count, IRaftGroup group) => group.ApplyAsync(new AddCustomers(first, count)));
        web.MapPost("/visit", static (long id, IRaftGroup group) => group.ApplyAsync(new Visit(id)));
        web.MapPost("/rename", static (long id, string name, IRaftGroup group) => group.ApplyAsync(new Rename(id, name)));
        web.MapPost("/visits", static (long first, long end, IRaftGroup group) => group.ReadAsync(new CountVisits(first, end)));
        await web.StartAsync();
        await Console.In.ReadLineAsync();
        await web.StopAsync();
        return 0;

        TypedStateMachine CreateMachine() => release == 3 ? new SplitRegistry() : new Registry(hasPhoneIndex: release == 2);
    }

    public string UrlOf(int server) => $"http://127.0.0.1:{_httpPorts[server]}";

    protected override string[] CommandOf(int index) =>
    [
        "env", "DOTNET_gcServer=1", "DOTNET_TieredPGO=0", BenchmarkExecutable, "registry-node",
        $"ContentRoot={AppContext.BaseDirectory}",
        $"Urls={UrlOf(index)}",
        $"Release={Release}",
        $"Raft:ServerId=n{index + 1}",
        $"Raft:Servers={string.Join(',', Ports.Select(static (port, i) => $"n{i + 1}@127.0.0.1:{port}"))}",
        $"Raft:Storage:Directory={DirectoryOf(index)}",
        "Raft:StateMachine:Name=registry",
        "Raft:Hocon=akka.stdout-loglevel = OFF",
    ];
}
