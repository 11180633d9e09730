using Raft.Collections;
using Raft.Hosting;
using Raft.Persistence;
using Raft.Persistence.Messages;
using Raft.Tests.Infrastructure;
using Raft.Tests.Persistence.Store;

namespace Raft.Tests.Backups;

/// <summary>A cluster with every kind of state, seen through one of its processes.</summary>
internal sealed class Store(RaftRuntime runtime)
{
    public const string Diary = "diary";
    public static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(2);

    public RaftRuntime Runtime => runtime;

    public IReplicatedDictionary<string, string> Dictionary => runtime.GetDictionary<string, string>("names");

    public static void AddTo(RaftBuilder raft) => raft
        .AddGroup(Diary, static () => new Notebook(), Notebook.Types)
        .AddDictionary<string, string>("names")
        .AddLocks()
        .ConfigureClients(static client => client with { Timeout = WaitTimeout })
        .AddPersistence();

    /// <summary>Writes a key to the diary, the dictionary and an entity.</summary>
    public Task WriteAsync(string key) => Task.WhenAll(
        runtime.GetClient(Diary).ApplyAsync(new Note(key)),
        Dictionary.SetAsync(key, key),
        RaftPersistence.Get(runtime).Group.ApplyAsync<EventsAppended>(Replica.Append(key, 0, 1)));

    /// <summary>Reads the sorted keys of each kind of state, with any duplicates.</summary>
    public async Task<string[][]> ReadAsync()
    {
        var entities = RaftPersistence.Get(runtime).Group;
        var events = new List<string>();
        for (var after = 0L;
            await entities.ReadAsync<EventPage>(new ReadEvents(null, after, long.MaxValue, 1 << 16)) is { Events: [_, ..] page };
            after = page[^1].Position)
        {
            events.AddRange(page.Select(static stored => stored.Entity));
        }

        IEnumerable<string>[] kinds =
        [
            await ReadNotesAsync(runtime.GetClient(Diary)),
            (await Dictionary.GetAllAsync()).Value.Values,
            events,
        ];
        return [.. kinds.Select(static keys => keys.Order(StringComparer.Ordinal).ToArray())];
    }

    /// <summary>Acquires and releases a lock, and returns its fencing token.</summary>
    public async Task<long> TokenOfAsync(string name)
    {
        await using var held = await runtime.Locks.AcquireAsync(name, WaitTimeout);
        return held!.Token;
    }

    private static async Task<ImmutableArray<string>> ReadNotesAsync(RaftClient client) =>
        ((Notes)(await client.ReadAsync(new ReadNotes())).Result!).Keys;
}
