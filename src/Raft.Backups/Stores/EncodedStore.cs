namespace Raft.Backups.Stores;

/// <summary>Compresses, and with a key encrypts, the objects of another store, which it owns.</summary>
internal sealed class EncodedStore(IObjectStore inner, ObjectCodec codec) : IObjectStore
{
    public string Location => inner.Location;

    public void AssumeExisted() => inner.AssumeExisted();

    public Task<bool> PutAsync(string key, Func<Stream, Task> write, CancellationToken cancellationToken) =>
        inner.PutAsync(key, output => codec.EncodeAsync(output, write, cancellationToken), cancellationToken);

    public async Task<Stream> OpenAsync(string key, CancellationToken cancellationToken) =>
        codec.Decode(await inner.OpenAsync(key, cancellationToken).ConfigureAwait(false));

    public Task<Stream> OpenStoredAsync(string key, CancellationToken cancellationToken) =>
        inner.OpenAsync(key, cancellationToken);

    public Stream Decode(Stream stored) => codec.Decode(stored);

    public Task<ImmutableArray<ListedObject>> ListAsync(string folder, CancellationToken cancellationToken) =>
        inner.ListAsync(folder, cancellationToken);

    public Task DeleteAsync(string key, CancellationToken cancellationToken) => inner.DeleteAsync(key, cancellationToken);

    public void Dispose() => inner.Dispose();
}
