using Raft.Persistence;
using Raft.Persistence.Messages;
using Raft.Persistence.Store.Sqlite;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Persistence.Store;

/// <summary>
/// An <see cref="EntityLog"/> on a file, driven by the test instead of the library. The bookmark that it stores with each
/// commit is the number of applied commands.
/// </summary>
internal sealed class Replica : IDisposable
{
    private readonly StoreLimits _limits;

    /// <summary>Opens a store in a new temporary directory.</summary>
    /// <param name="limits">The store's limits, or null for the defaults.</param>
    /// <param name="prepare">A callback that populates the directory before the store is first opened.</param>
    public Replica(StoreLimits? limits = null, Action<string>? prepare = null)
    {
        _limits = limits ?? new StoreLimits();
        try
        {
            prepare?.Invoke(Directory.Path);
            Reopen();
        }
        catch
        {
            Dispose();
            throw;
        }
    }

    public TemporaryDirectory Directory { get; } = new();

    public string File => Directory[Schema.FileName];

    public SqliteEventStore Store { get; private set; } = null!;

    public EntityLog Log { get; private set; } = null!;

    public int Applied { get; private set; }

    public static AppendEvents Append(string entity, long after, int count, int bytes = 1, string writer = "w") => new(
        [new EntityWrite(entity, writer, after, [.. Enumerable.Range(1, count).Select(offset => Event(after + offset, bytes))])]);

    public static EventData Event(long number, int bytes = 1) => new(number, 7, -3, "s", "a", new byte[bytes], ["t"]);

    /// <summary>Reopens the store, which discards uncommitted changes.</summary>
    public void Reopen()
    {
        Log?.Dispose();
        Log = new EntityLog(Store = new SqliteEventStore(_limits));
        Applied = Log.Open(Directory.Path) is { IsEmpty: false } bookmark ? BitConverter.ToInt32(bookmark.Span) : 0;
    }

    public long Term { get; set; } = 1;

    public EntityResult Apply(EntityCommand command) => Apply(EntityCodec.Encode(command));

    public EntityResult Apply(byte[] bytes) =>
        EntityCodec.DecodeResult((byte[])Log.Apply(new Command(++Applied, Term, bytes, null, default, 0))!);

    public void Commit() => Log.Commit(BitConverter.GetBytes(Applied));

    public T Ask<T>(EntityQuery query) => Assert.IsAssignableFrom<T>(BeginQuery(query)());

    public Func<EntityResult> BeginQuery(EntityQuery query)
    {
        ReadOnlyMemory<byte> bytes = EntityCodec.Encode(query);
        if (Log.BeginQuery(bytes) is { } work)
        {
            Commit();
            return () => EntityCodec.DecodeResult((byte[])work()!);
        }

        var response = EntityCodec.DecodeResult((byte[])Log.Query(bytes)!);
        return () => response;
    }

    public List<byte[]> Blocks(ReadOnlyMemory<byte> mark = default)
    {
        Commit();
        using var view = mark.IsEmpty ? Log.TakeSnapshot() : Log.TakeChanges(mark);
        return [.. view.Blocks().Select(static block => block.ToArray())];
    }

    /// <summary>Commits, and returns in hexadecimal the canonical bytes that replicas compare to detect divergence.</summary>
    public string Canonical()
    {
        Commit();
        return CanonicalOf(Log);
    }

    public static string CanonicalOf(EntityLog log)
    {
        using var view = Assert.IsAssignableFrom<ICanonicalSnapshot>(log.TakeSnapshot());
        return string.Concat(view.CanonicalBlocks().Select(static block => Convert.ToHexString(block.Span)));
    }

    /// <summary>
    /// Restores a state from its blocks. <paramref name="applied"/> is the number of commands that the state reflects, or
    /// null to abort the restore before it completes.
    /// </summary>
    public void Restore(IEnumerable<byte[]> blocks, int? applied)
    {
        Commit();
        using var restore = Log.BeginRestore();
        foreach (var block in blocks)
        {
            restore.Add(block);
        }

        if (applied is not null)
        {
            restore.Complete();
            Applied = applied.Value;
        }
    }

    public long Count(string rows)
    {
        using var database = new Database(File, isReadOnly: true);
        return database[$"SELECT count(*) FROM {rows}"].Scalar()!.Value;
    }

    public void Dispose()
    {
        Log?.Dispose();
        Directory.Dispose();
    }
}
