using Raft.Actors.Storage.Log;

namespace Raft.Actors.Node.Services.Archive;

/// <summary>The entries that an archiver has asked for, and the response that lacks only them.</summary>
internal sealed record ArchiveRead(LogView Log, long After, int MaxBytes, AppliedEntries Response, IActorRef Archiver);

/// <summary>Collects the entries of one <see cref="ArchiveRead"/>, from the journal if they were evicted, and stops.</summary>
internal sealed class ArchiveReadActor(RaftSettings settings, ArchiveRead read) : UntypedActor
{
    private readonly LogReader _reader = new(settings, Context.Parent, Context.ActorOf);
    private ImmutableArray<LogEntry>.Builder _entries = null!;

    protected override void PreStart()
    {
        var applied = (int)Math.Min(int.MaxValue, read.Response.LastApplied - read.After);
        _entries = ImmutableArray.CreateBuilder<LogEntry>(read.Log.CountWithin(read.After + 1, applied, read.MaxBytes));
        Collect();
    }

    protected override void OnReceive(object message)
    {
        if (message is EntriesRead { Entries.IsEmpty: false } page)
        {
            _reader.OnRead(page);
            Collect();
        }
        else
        {
            // The reader has told the node, which replaces an unreadable entry with a snapshot. That leaves a gap.
            Respond();
        }
    }

    private void Collect()
    {
        while (_entries.Count < _entries.Capacity)
        {
            var next = read.After + 1 + _entries.Count;
            if (_reader.Find(read.Log, next) is not { } entry)
            {
                _reader.Read(read.Log, next);
                return;
            }

            _entries.Add(entry);
        }

        Respond();
    }

    private void Respond()
    {
        read.Archiver.Tell(read.Response with { Entries = _entries.DrainToImmutable() });
        Context.Stop(Self);
    }
}
