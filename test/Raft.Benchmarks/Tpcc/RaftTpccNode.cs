using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Raft.Benchmarks.Orders;
using Raft.Hosting;
using Raft.Messages;

namespace Raft.Benchmarks.Tpcc;

/// <summary>An ASP.NET Core application that hosts one server of the <see cref="Wholesaler"/>, and its clients.</summary>
internal sealed class RaftTpccNode(RaftClient client) : TpccNode
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    public static async Task<int> RunAsync(string[] settings)
    {
        var builder = WebApplication.CreateBuilder(settings);
        builder.Configuration["Raft:AutoInit"] = "true";
        builder.Services.AddRaft(static raft => raft.AddGroup<Wholesaler>("wholesaler"));
        await using var application = await RaftShopNode.StartAsync(builder);
        await new RaftTpccNode(application.Services.GetRequiredService<RaftClient>()).ServeAsync();
        return 0;
    }

    protected override Task<decimal> SendAsync(object request) => request is IRaftQuery<decimal> query
        ? client.ReadAsync(query, timeout: Timeout)
        : client.ApplyAsync((IRaftCommand<decimal>)request, Timeout);

    protected override bool IsMissingRow(Exception failure) => failure is RaftRequestException { Failure: CommandFailed };
}
