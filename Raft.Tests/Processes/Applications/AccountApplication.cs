using Akka.Configuration;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Raft.Hosting;
using Raft.Tests.Persistence;

namespace Raft.Tests.Processes.Applications;

/// <summary>
/// An application with persistent actors in the group "entities", run in a child process. Each request recovers its entity anew.
/// </summary>
internal static class AccountApplication
{
    /// <summary>The number of events of one write, which has about half a megabyte.</summary>
    public const int Events = 50;

    public static async Task<int> RunAsync(string file)
    {
        var config = ConfigurationFactory.ParseString(await File.ReadAllTextAsync(file));
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.SetMinimumLevel(LogLevel.Warning);
        builder.Services.AddRaft(raft => raft.AddHocon(config).AddPersistence()).AddAkka("accounts", static _ => { });
        var app = builder.Build();
        app.Urls.Add(config.GetString("host.http-url"));
        var events = Enumerable.Repeat<object>(new string('x', 10_000), Events).ToArray();

        app.MapGet("/accounts/{id}", (string id) => WithAsync(id, static async entity => (await entity.StateAsync()).Length));
        app.MapPut("/accounts/{id}", (string id) => WithAsync(id, async entity =>
            await entity.RunAsync<object>(actor => actor.Write(events)) is Failed failed ? failed.Cause.Message : "stored"));
        app.MapDelete("/accounts/{id}", (string id) => WithAsync(id, static async entity =>
        {
            await entity.DeleteAsync(long.MaxValue);
            return "deleted";
        }));
        app.MapPost("/backup", async (Raft.Backups.BackupClient backups) =>
        {
            await backups.WriteAsync("accounts.raftbackup");
            return "written";
        });
        await app.RunAsync();
        return 0;

        async Task<string> WithAsync<T>(string id, Func<Entity, Task<T>> work)
        {
            var system = app.Services.GetRequiredService<ActorSystem>();
            var entity = await new Application(system).StartAsync(id);
            try
            {
                return $"{await work(entity)}";
            }
            finally
            {
                system.Stop(entity.Actor);
            }
        }
    }
}
