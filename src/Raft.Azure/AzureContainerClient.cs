using System.Text;
using Azure;
using Azure.Storage.Blobs;
using Azure.Storage.Blobs.Models;
using Azure.Storage.Blobs.Specialized;
using Raft.Backups.Stores;

namespace Raft.Azure;

/// <summary>
/// The requests to one container. The parts of an upload are uncommitted blocks, which no request can discard without touching
/// the blob. Azure deletes them after a week.
/// </summary>
internal sealed class AzureContainerClient(BlobContainerClient container) : IBucketClient
{
    private static BlobRequestConditions IfAbsent => new() { IfNoneMatch = ETag.All };

    public Task<bool> PutAsync(string path, Stream content, CancellationToken cancellationToken) => CreateAsync(container
        .GetBlockBlobClient(path).UploadAsync(content, new BlobUploadOptions { Conditions = IfAbsent }, cancellationToken));

    // Two writers of a blob share its uncommitted blocks, so each needs IDs of its own.
    public Task<string> BeginUploadAsync(string path, CancellationToken cancellationToken) =>
        Task.FromResult(Guid.NewGuid().ToString("N"));

    public async Task<string> PutPartAsync(
        string path, string upload, int number, Stream content, CancellationToken cancellationToken)
    {
        var id = Convert.ToBase64String(Encoding.ASCII.GetBytes($"{upload}{number:x8}"));
        await container.GetBlockBlobClient(path).StageBlockAsync(id, content, options: null, cancellationToken)
            .ConfigureAwait(false);
        return id;
    }

    public Task<bool> CompleteUploadAsync(
        string path, string upload, IReadOnlyList<string> tags, CancellationToken cancellationToken) =>
        CreateAsync(container.GetBlockBlobClient(path)
            .CommitBlockListAsync(tags, new CommitBlockListOptions { Conditions = IfAbsent }, cancellationToken));

    public Task AbortUploadAsync(string path, string upload, CancellationToken cancellationToken) => Task.CompletedTask;

    public Task<IEnumerable<(string Path, string Upload)>> ListUploadsAsync(
        string prefix, DateTime before, CancellationToken cancellationToken) =>
        Task.FromResult<IEnumerable<(string, string)>>([]);

    public async Task<Stream?> GetAsync(string path, CancellationToken cancellationToken)
    {
        try
        {
            var response = await container.GetBlobClient(path).DownloadStreamingAsync(options: null, cancellationToken)
                .ConfigureAwait(false);
            return response.Value.Content;
        }
        catch (RequestFailedException missing) when (missing.ErrorCode == BlobErrorCode.BlobNotFound)
        {
            return null;
        }
    }

    public async Task<(IEnumerable<ListedObject> Objects, string? Next)> ListAsync(
        string prefix, string? page, CancellationToken cancellationToken)
    {
        var listing = container.GetBlobsByHierarchyAsync(BlobTraits.None, BlobStates.None, "/", prefix, cancellationToken);
        var first = await listing.AsPages(page).FirstAsync(cancellationToken).ConfigureAwait(false);
        var objects = first.Values.Select(static item => item.IsPrefix
            ? new ListedObject(item.Prefix, 0, IsFolder: true)
            : new ListedObject(item.Blob.Name, item.Blob.Properties.ContentLength ?? 0, IsFolder: false));
        return (objects, string.IsNullOrEmpty(first.ContinuationToken) ? null : first.ContinuationToken);
    }

    public async Task DeleteAsync(string path, CancellationToken cancellationToken)
    {
        try
        {
            await container.DeleteBlobAsync(path, cancellationToken: cancellationToken).ConfigureAwait(false);
        }
        catch (RequestFailedException missing) when (missing.ErrorCode == BlobErrorCode.BlobNotFound)
        {
            // DeleteIfExists would also accept a missing container.
        }
    }

    public void Dispose()
    {
    }

    private static async Task<bool> CreateAsync(Task write)
    {
        try
        {
            await write.ConfigureAwait(false);
            return true;
        }
        catch (RequestFailedException exists) when (exists.ErrorCode
            is "BlobAlreadyExists" or "ConditionNotMet" or "BlobImmutableDueToPolicy" or "BlobImmutableDueToLegalHold")
        {
            return false;
        }
    }
}
