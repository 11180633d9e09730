using Raft.Persistence.Messages;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Persistence.Migration;

/// <summary>
/// A new single-server entity group. Its page size is small, so that every bulk operation needs several commands.
/// </summary>
internal sealed class SingleEntityServer : IAsyncDisposable
{
    private readonly string _address = $"127.0.0.1:{HostGroup.FreePorts(1)[0]}";

    public SingleEntityServer() => System = Start(Directory.Path, _address);

    public TemporaryDirectory Directory { get; } = new();

    public string StateDirectory => Directory["entities", "one", "state"];

    public string DatabaseFile => Path.Combine(StateDirectory, "entities.db");

    public EntityProcess System { get; private set; }

    public static EntityProcess Start(string directory, string address) => EntityProcess.Start($$"""
        akka { loglevel = OFF, stdout-loglevel = OFF }
        raft {
          persistence { page-bytes = 4KiB, write-timeout = 80s, read-timeout = 80s }
          server-id = one
          servers = [{ id = one, address = "akka.tcp://raft@{{address}}" }]
          storage.directory = {{HoconText.Quote(directory)}}
        }
        """);

    public Task<EntityResult> ApplyAsync(EntityCommand command) => System.Group.ApplyAsync<EntityResult>(command);

    public async Task<long> HighestAsync(string entity) =>
        (await System.Group.ReadAsync<EntityState>(new ReadEntity(entity))).Highest;

    public async Task<StoredEvent[]> EventsAsync() =>
        [.. (await System.Group.ReadAsync<EventPage>(new ReadEvents(null, 0, long.MaxValue, 1 << 20))).Events];

    /// <summary>Stops the server, runs an action on its files, starts it again, and waits until it is the leader.</summary>
    public async Task RestartAsync(Action whileStopped)
    {
        await System.DisposeAsync();
        whileStopped();
        System = Start(Directory.Path, _address);
        await System.Client.RequestAsync<LeaderVerified>(new VerifyLeader(), EntityGroup.WaitTimeout);
    }

    public async ValueTask DisposeAsync()
    {
        await System.DisposeAsync();
        Directory.Dispose();
    }
}
