using Raft.Backups.Stores;

namespace Raft.Tests.Backups.Archiving;

/// <summary>A store whose outages begin and end atomically. Moving its folder aside would let it look empty meanwhile.</summary>
/// <param name="store">The store.</param>
/// <param name="isBroken">Returns whether a call that begins now fails.</param>
internal sealed class BreakableStore(IObjectStore store, Func<bool> isBroken) : IObjectStore
{
    public string Location => store.Location;

    public void AssumeExisted() => store.AssumeExisted();

    /// <summary>Receives the key of each object that is opened.</summary>
    public required Action<string> OnOpen { get; init; }

    /// <summary>Returns whether the deletion of a key is refused.</summary>
    public required Func<string, bool> IsLocked { get; init; }

    public Task<bool> PutAsync(string key, Func<Stream, Task> write, CancellationToken cancellationToken) =>
        isBroken() ? Task.FromException<bool>(CreateFailure()) : store.PutAsync(key, write, cancellationToken);

    public Task<Stream> OpenAsync(string key, CancellationToken cancellationToken)
    {
        OnOpen(key);
        return isBroken() ? Task.FromException<Stream>(CreateFailure()) : store.OpenAsync(key, cancellationToken);
    }

    public Task<ImmutableArray<ListedObject>> ListAsync(string folder, CancellationToken cancellationToken) =>
        isBroken()
            ? Task.FromException<ImmutableArray<ListedObject>>(CreateFailure())
            : store.ListAsync(folder, cancellationToken);

    public Task DeleteAsync(string key, CancellationToken cancellationToken) =>
        isBroken() || IsLocked(key) ? Task.FromException(CreateFailure()) : store.DeleteAsync(key, cancellationToken);

    public void Dispose() => store.Dispose();

    private IOException CreateFailure() => new($"{Location} is unreachable");
}
