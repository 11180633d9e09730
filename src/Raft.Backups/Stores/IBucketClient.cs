namespace Raft.Backups.Stores;

/// <summary>Connects to the buckets of one cloud provider. An optional package implements it.</summary>
internal interface IBucketProvider
{
    /// <summary>Returns a client of a URL's bucket. It may look for credentials, and is called again after a failure.</summary>
    IBucketClient Connect(StoreUrl url);

    /// <summary>Describes a failure of a client in one line, without secrets; returns null if its message will do.</summary>
    string? Describe(Exception failure);
}

/// <summary>
/// The requests to one bucket or container, which <see cref="BucketStore"/> turns into a store. A path starts at the bucket's
/// top. Each method fails if the bucket does not exist, and may throw any exception of the provider.
/// </summary>
internal interface IBucketClient : IDisposable
{
    /// <summary>Creates an object in one request; returns false, and changes nothing, if it exists.</summary>
    Task<bool> PutAsync(string path, Stream content, CancellationToken cancellationToken);

    /// <summary>Begins to write an object in parts, and returns the upload's ID.</summary>
    Task<string> BeginUploadAsync(string path, CancellationToken cancellationToken);

    /// <summary>Writes a part, whose numbers start at 1, and returns its tag.</summary>
    Task<string> PutPartAsync(string path, string upload, int number, Stream content, CancellationToken cancellationToken);

    /// <summary>Creates an object from the parts with some tags; returns false, and changes nothing, if it exists.</summary>
    Task<bool> CompleteUploadAsync(string path, string upload, IReadOnlyList<string> tags, CancellationToken cancellationToken);

    /// <summary>Discards the parts of an upload.</summary>
    Task AbortUploadAsync(string path, string upload, CancellationToken cancellationToken);

    /// <summary>Lists some of the incomplete uploads below a prefix that began before a time.</summary>
    Task<IEnumerable<(string Path, string Upload)>> ListUploadsAsync(
        string prefix, DateTime before, CancellationToken cancellationToken);

    /// <summary>Opens an object; returns null if it does not exist.</summary>
    Task<Stream?> GetAsync(string path, CancellationToken cancellationToken);

    /// <summary>Lists one page of what is directly below a prefix, by full path, and returns the next page's token.</summary>
    Task<(IEnumerable<ListedObject> Objects, string? Next)> ListAsync(
        string prefix, string? page, CancellationToken cancellationToken);

    /// <summary>Deletes an object if it exists.</summary>
    Task DeleteAsync(string path, CancellationToken cancellationToken);
}
