using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node.Services.Archive;

namespace Raft.Backups.Archiving;

/// <summary>Reads the log of this process's server for its archiver. Thread-safe.</summary>
/// <param name="server">The server.</param>
/// <param name="lastArchived">Returns the last index that the archive is known to have; null if none is known.</param>
internal sealed class ServerLog(IActorRef server, Func<long?> lastArchived)
{
    public static readonly TimeSpan RequestTimeout = TimeSpan.FromSeconds(5);

    // The archive's last entry stays in the log too, because the next leader compares the two.
    private ReadAppliedEntries NewRequest() => new(lastArchived() - 1);

    /// <summary>Returns the entries after an index, if one is given; null if the server is down.</summary>
    public async Task<AppliedEntries?> TryReadAsync(long? after, int maxBytes, CancellationToken stopping) =>
        await AskAsync(NewRequest() with { After = after, MaxBytes = maxBytes }, stopping).ConfigureAwait(false)
            as AppliedEntries;

    /// <exception cref="IOException">The server is down.</exception>
    public async Task<AppliedEntries> ReadAsync(long? after, int maxBytes, CancellationToken stopping) =>
        await TryReadAsync(after, maxBytes, stopping).ConfigureAwait(false)
        ?? throw new IOException("the server does not respond");

    /// <summary>Returns a task that completes when the server has work that should not wait for the interval.</summary>
    public Task WhenWoken(ClientEnvironment environment)
    {
        var woken = new ResponseTask(server, static _ => true, environment);
        server.Tell(NewRequest() with { Subscriber = woken }, ActorRefs.Nobody);
        return woken.Response;
    }

    /// <summary>Compares the log with an entry that a listing has just shown. Returns null if the leadership has ended.</summary>
    /// <param name="position">The entry.</param>
    /// <param name="term">The term that the server leads.</param>
    /// <param name="stopping">Cancels the wait.</param>
    public async Task<EntryOrigin?> FindOriginAsync(LogPosition position, long term, CancellationToken stopping)
    {
        var log = await ReadAsync(position.Index - 1, maxBytes: 0, stopping).ConfigureAwait(false);
        if (log.Entries is [var entry, ..])
        {
            return LogPosition.Of(entry) == position ? EntryOrigin.Own : EntryOrigin.Foreign;
        }

        if (position.Index <= log.Compacted.Index)
        {
            var compacted = new LogPosition(log.Compacted.Index, log.Compacted.Term, position.Timestamp);
            return compacted.Contradicts(position) ? EntryOrigin.Foreign : EntryOrigin.Unknown;
        }

        if (position.Index <= log.LastApplied)
        {
            throw new IOException($"the server cannot read entry {position.Index} from its journal");
        }

        // A successor may have archived the entry, unless a majority still follows this leader after the listing.
        var verified = await AskAsync(new VerifyLeader(), stopping).ConfigureAwait(false) as LeaderVerified;
        return log.IsLeader && log.Term == term && verified?.Term == term ? EntryOrigin.Foreign : null;
    }

    private async Task<object?> AskAsync(object request, CancellationToken stopping)
    {
        try
        {
            return await server.AskRemoteAsync(request, RequestTimeout, stopping).ConfigureAwait(false);
        }
        catch (AskTimeoutException)
        {
            return null;
        }
    }
}
