using Raft.Tables.Tables;
using Raft.Tables.Transactions;

namespace Raft.Tables.Client;

/// <summary>The requests with which a table is followed, in real or in virtual time.</summary>
internal interface IWatchSource
{
    /// <summary>The size of a page of rows. A larger row gets a page of its own.</summary>
    int PageBytes => TablePage.MaxBytes;

    /// <summary>The time of a monotonic clock.</summary>
    TimeSpan Now { get; }

    /// <inheritdoc cref="RaftClientSettings.WatchTimeout"/>
    TimeSpan WatchTimeout { get; }

    /// <summary>Returns the tables of this process's release; null if it has only the contracts.</summary>
    StateSchema? FindLocalRelease();

    /// <summary>Runs one of the library's queries as a linearizable read.</summary>
    Task<ReadResult> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellationToken);

    /// <summary>Long-polls for changes, by default with the client's wait, and yields every response.</summary>
    IAsyncEnumerable<ChangesRead> PollAsync(
        long from, ChangeSource source, byte[] prefix, TimeSpan? wait, CancellationToken cancellationToken);

    /// <summary>Waits before the next attempt.</summary>
    Task BackOffAsync(CancellationToken cancellationToken);
}
