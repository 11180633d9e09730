using System.Net.Http.Json;
using System.Text.Json;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Raft.Benchmarks.Processes;
using Raft.Hosting;

namespace Raft.Benchmarks.Deploys;

/// <summary>Three web applications with default settings, each of which hosts some release of the registry.</summary>
internal sealed class RegistryProcesses(string directory, string executable) : ProcessGroup(directory, Servers)
{
    private const int Servers = 3;
    private const string Anyone = "anyone";
    private const int BatchSize = 1000;

    public static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private static readonly TimeSpan StepTimeout = TimeSpan.FromMinutes(5);
    private static readonly HttpClient Http = new(new SocketsHttpHandler { UseProxy = false });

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

    public static async Task UntilAsync(Func<Task<bool>> condition)
    {
        using var timeout = new CancellationTokenSource(StepTimeout);
        while (!await condition())
        {
            await Task.Delay(PollInterval, timeout.Token);
        }
    }

    public string UrlOf(int server) => $"http://127.0.0.1:{_httpPorts[server]}";

    public async Task AddCustomersAsync(long rows)
    {
        for (var first = 0L; first < rows; first += BatchSize)
        {
            await PostAsync(0, $"add?first={first}&count={Math.Min(BatchSize, rows - first)}");
        }
    }

    public async Task<string> PostAsync(int server, string path)
    {
        using var response = await Http.PostAsync($"{UrlOf(server)}/{path}", content: null);
        return await response.EnsureSuccessStatusCode().Content.ReadAsStringAsync();
    }

    public Task<JsonElement> GetStatusAsync(int server) => Http.GetFromJsonAsync<JsonElement>($"{UrlOf(server)}/raft/status");

    public Task UntilReadyAsync(int server) => UntilAsync(async () => await FindUnreadinessAsync(server) is null);

    public async Task<string?> FindUnreadinessAsync(int server)
    {
        try
        {
            using var response = await Http.GetAsync($"{UrlOf(server)}/raft/health/ready");
            return response.IsSuccessStatusCode ? null : await response.Content.ReadAsStringAsync();
        }
        catch (HttpRequestException)
        {
            return "it does not listen yet";
        }
    }

    protected override string[] CommandOf(int index) =>
    [
        "env", "DOTNET_gcServer=1", "DOTNET_TieredPGO=0", executable, "registry-node",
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
