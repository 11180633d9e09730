using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Raft.Hosting;
using Raft.Locks;
using Raft.Tests.AspNetCore;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Hosting.ContractClientTests;

namespace Raft.Tests.Hosting;

public sealed class DesignTimeToolTests
{
    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData("Production", false, false)]
    [InlineData("Development", false, false)]
    [InlineData("Production", true, false)]
    [InlineData("Production", true, true)]
    public async Task Host_starts_under_a_tool_without_a_port_or_a_file(string environment, bool hasServers, bool sharesSystem)
    {
        using var directory = new TemporaryDirectory();
        string[] servers = hasServers ? ["ServerId=n1", "Servers=n1@127.0.0.1:1", "Tls:Certificate=missing.pfx"] : [];
        var builder = TestApplication.CreateBuilder(environment, [$"Storage:Directory={directory.Path}", .. servers]);
        builder.Services.AddAkka("shop", static _ => { }).AddRaft(raft =>
        {
            raft.Tool = new DesignTimeTool("a generator");
            raft.AddGroup<Till>("a").AddGroup<Till>("b");
            raft.AddLocks().AddSharedSettings(builder.Configuration);
            _ = sharesSystem ? raft.UseApplicationActorSystem("shop") : raft.AddPersistence();
        });
        builder.Services.AddDataProtection().PersistKeysToRaft();
        await using var app = builder.Build();

        await app.StartAsync().WaitAsync(TimeSpan.FromMinutes(1));

        app.Services.GetRequiredService<CoordinationClient>();
        var failure = await Assert.ThrowsAsync<RaftRequestException>(
            () => app.Services.GetRequiredService<IRaftGroup>().ApplyAsync(new Pay(1), TimeSpan.FromSeconds(2)));
        Assert.Contains("this process is a generator", failure.Message, StringComparison.Ordinal);
        Assert.All(
            [app.Services.GetRequiredService<RaftRuntime>().ActorSystem, app.Services.GetRequiredService<ActorSystem>()],
            static system => Assert.IsType<LocalActorRefProvider>(((ExtendedActorSystem)system).Provider));
        Assert.Empty(Directory.GetFileSystemEntries(directory.Path));
        await app.StopAsync();
    }

    [Fact]
    public void Test_host_and_applications_are_not_tools() =>
        Assert.All([DesignTimeTool.Current, DesignTimeTool.Of(null), DesignTimeTool.Of("ef")], Assert.Null);
}
