namespace Raft.Backups.Stores;

/// <summary>
/// A folder, a bucket or a container that holds backups and log archives. A key is a relative path with <c>/</c> between its
/// names. Implementations are thread-safe, and report every failure of the store as an <see cref="IOException"/>.
/// </summary>
internal interface IObjectStore : IDisposable
{
    /// <summary>The store's URL without any secret, for messages.</summary>
    string Location { get; }

    /// <summary>Notifies the store that it has had objects, so that it is not created again if it is missing.</summary>
    void AssumeExisted()
    {
    }

    /// <summary>
    /// Creates an object, unless it exists. It becomes visible only when it is complete and durable. After an exception of the
    /// store it may or may not exist; after an exception of <paramref name="write"/>, which propagates, nothing has changed.
    /// </summary>
    /// <remarks>
    /// An upload that was given up may arrive after its retry, and truncated, so it must replace nothing. Not every store can
    /// promise that of two concurrent uploads (docs/internals/archive.md).
    /// </remarks>
    /// <param name="key">The object's key.</param>
    /// <param name="write">Writes the content, of any length, to a stream that cannot seek. It is called at most once.</param>
    /// <param name="cancellationToken">Cancels the write.</param>
    /// <returns>False if the object exists, possibly from an earlier attempt of this call.</returns>
    Task<bool> PutAsync(string key, Func<Stream, Task> write, CancellationToken cancellationToken);

    /// <summary>Opens an object as a stream that need not be seekable.</summary>
    /// <exception cref="FileNotFoundException">The object does not exist.</exception>
    /// <exception cref="InvalidDataException">Here or in a read: the object is damaged, or needs another key.</exception>
    Task<Stream> OpenAsync(string key, CancellationToken cancellationToken);

    /// <summary>Opens an object as it is stored, for <see cref="Decode"/>. Its length is the one that a listing shows.</summary>
    /// <exception cref="FileNotFoundException">The object does not exist.</exception>
    Task<Stream> OpenStoredAsync(string key, CancellationToken cancellationToken) => OpenAsync(key, cancellationToken);

    /// <summary>Returns what <see cref="OpenAsync"/> would for an object's stored bytes, which it disposes of.</summary>
    Stream Decode(Stream stored) => stored;

    /// <summary>Lists the objects and folders directly in a folder, in ordinal order. A missing folder is empty.</summary>
    /// <remarks>
    /// A listing proves nothing. A versioned MinIO lists a folder whose objects are all deleted, s3rver hides one that holds only
    /// folders, and SeaweedFS loses keys between pages.
    /// </remarks>
    /// <param name="folder">The folder's key, without a final <c>/</c>; empty for the top.</param>
    /// <param name="cancellationToken">Cancels the listing.</param>
    Task<ImmutableArray<ListedObject>> ListAsync(string folder, CancellationToken cancellationToken);

    /// <summary>Deletes an object if it exists. A folder disappears with its last object.</summary>
    Task DeleteAsync(string key, CancellationToken cancellationToken);
}

/// <summary>An object or a folder in a listing.</summary>
/// <param name="Name">The last name of its key.</param>
/// <param name="Bytes">The stored size; 0 for a folder.</param>
/// <param name="IsFolder">Whether it is a folder.</param>
internal readonly record struct ListedObject(string Name, long Bytes, bool IsFolder);
