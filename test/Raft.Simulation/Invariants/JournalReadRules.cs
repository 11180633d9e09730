using Raft.Actors.Node;
using Raft.Actors.Storage.Log;
using Raft.TestKit.Journal;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Simulation.Invariants;

/// <summary>
/// Reads a log back from the journal after each truncation, with the library's readers. The journal then has two entries for one
/// index, but a server rarely happens to read across that point.
/// </summary>
internal sealed class JournalReadRules(SimulatedWorld world, RaftSettings settings, Action<string> report)
{
    private const int EntriesBefore = 3;

    private readonly Dictionary<ServerId, (RaftNode Node, LogView Log)> _seen = [];
    private readonly Dictionary<ServerId, LogEntry> _firstTruncated = [];
    private int _reads;

    public void CheckStep(SimulatedServer server, RaftNode node)
    {
        if (server.Observe() is not { Log: var log } now)
        {
            return;
        }

        var before = _seen.GetValueOrDefault(server.Id);
        _seen[server.Id] = (node, log);
        if (before.Node == node && FindTruncation(before.Log, log) is { } index)
        {
            _firstTruncated[server.Id] = server.ReadEntry(before.Log, index);
        }

        // The last entry is never evicted, so wait for one more. The node may restart meanwhile.
        if (_firstTruncated.TryGetValue(server.Id, out var truncated) && now.DurableIndex > truncated.Index)
        {
            _firstTruncated.Remove(server.Id);
            if (truncated.Index > log.BaseIndex)
            {
                ReadBack(server, log, truncated, now.DurableIndex);
            }
        }
    }

    private static long? FindTruncation(LogView before, LogView now)
    {
        long? first = null;
        var floor = Math.Max(before.BaseIndex, now.BaseIndex);
        for (var index = before.LastIndex; index > floor && before.TermAt(index) != now.TermAt(index); index--)
        {
            first = index;
        }

        return first;
    }

    private void ReadBack(SimulatedServer server, LogView log, LogEntry truncated, long to)
    {
        var own = settings with { ServerId = server.Id };
        var reader = new LogReader(own, ActorRefs.Nobody, static (_, _) => ActorRefs.Nobody);
        reader.OnRead(new EntriesRead(reader, [truncated]));
        if (reader.Find(log, truncated.Index) is { } found && found.Term != log.TermAt(found.Index))
        {
            report($"a page from before a truncation is used after it; entry {found.Index} of {server.Id}");
        }

        var from = Math.Max(log.FirstIndex, truncated.Index - EntriesBefore);
        var expected = new List<EntryIdentity>();
        for (var index = from; index <= to; index++)
        {
            expected.Add(EntryIdentity.Of(server.ReadEntry(log, index)));
        }

        var request = new PageRequest(reader, log, from, to);
        var incarnation = server.Incarnation!;
        var startedAt = world.Now;
        Action<EntriesRead> check = read =>
        {
            var mayFail = server.Disk.FailingUntil >= startedAt || !(server.Observe()?.Log.BaseIndex < from);
            if (!(read.Entries.IsEmpty && mayFail) && !read.Entries.Select(EntryIdentity.Of).SequenceEqual(expected))
            {
                report($"the journal is read wrongly after a truncation; entries {from} to {to} of {server.Id}");
            }
        };
        var props = Props.Create(() => new PageOwner(own, request, check));
        world.Schedule(TimeSpan.Zero, incarnation, () => world.Spawn(incarnation, props, $"read-back-{++_reads}"));
    }

    private sealed class PageOwner(RaftSettings settings, PageRequest request, Action<EntriesRead> check) : UntypedActor
    {
        protected override void PreStart() =>
            Context.ActorOf(Props.Create<LogPageActor>(settings, ActorRefs.Nobody, request), "page");

        protected override void OnReceive(object message)
        {
            check((EntriesRead)message);
            Context.Stop(Self);
        }
    }
}
