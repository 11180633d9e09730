using System.Diagnostics.CodeAnalysis;
using System.Net;
using System.Security.Cryptography;
using Amazon.S3;
using Amazon.S3.Model;
using Raft.Backups.Stores;

namespace Raft.S3;

/// <summary>
/// The requests to one S3 bucket. The SDK returns null for each empty list. Uploads are not chunked, because Garage and rclone
/// refuse or garble the SDK's chunks. The signature then covers the SHA-256 hash of the whole body, over HTTP and HTTPS alike.
/// </summary>
internal sealed class S3BucketClient(AmazonS3Client client, string bucket) : IBucketClient
{
    private volatile bool _lacksConditions;

    public Task<bool> PutAsync(string path, Stream content, CancellationToken cancellationToken) => CreateAsync(ifNoneMatch =>
    {
        content.Position = 0;
        var request = new PutObjectRequest
        {
            BucketName = bucket,
            Key = path,
            InputStream = content,
            MD5Digest = DigestOf(content),
            UseChunkEncoding = false,
            IfNoneMatch = ifNoneMatch,
        };
        return client.PutObjectAsync(request, cancellationToken);
    });

    public async Task<string> BeginUploadAsync(string path, CancellationToken cancellationToken) =>
        (await client.InitiateMultipartUploadAsync(bucket, path, cancellationToken).ConfigureAwait(false)).UploadId;

    public async Task<string> PutPartAsync(
        string path, string upload, int number, Stream content, CancellationToken cancellationToken)
    {
        var request = new UploadPartRequest
        {
            BucketName = bucket,
            Key = path,
            UploadId = upload,
            PartNumber = number,
            InputStream = content,
            PartSize = content.Length,
            MD5Digest = DigestOf(content),
            UseChunkEncoding = false,
        };
        return (await client.UploadPartAsync(request, cancellationToken).ConfigureAwait(false)).ETag;
    }

    public Task<bool> CompleteUploadAsync(
        string path, string upload, IReadOnlyList<string> tags, CancellationToken cancellationToken) => CreateAsync(ifNoneMatch =>
    {
        var request = new CompleteMultipartUploadRequest
        {
            BucketName = bucket,
            Key = path,
            UploadId = upload,
            PartETags = [.. tags.Select(static (tag, position) => new PartETag(position + 1, tag))],
            IfNoneMatch = ifNoneMatch,
        };
        return client.CompleteMultipartUploadAsync(request, cancellationToken);
    });

    public Task AbortUploadAsync(string path, string upload, CancellationToken cancellationToken) =>
        client.AbortMultipartUploadAsync(bucket, path, upload, cancellationToken);

    public async Task<IEnumerable<(string Path, string Upload)>> ListUploadsAsync(
        string prefix, DateTime before, CancellationToken cancellationToken)
    {
        var response = await client.ListMultipartUploadsAsync(bucket, prefix, cancellationToken).ConfigureAwait(false);
        return
            from upload in response.MultipartUploads ?? []
            where upload.Initiated?.ToUniversalTime() < before && upload.Key.StartsWith(prefix, StringComparison.Ordinal)
            select (upload.Key, upload.UploadId);
    }

    public async Task<Stream?> GetAsync(string path, CancellationToken cancellationToken)
    {
        try
        {
            return (await client.GetObjectAsync(bucket, path, cancellationToken).ConfigureAwait(false)).ResponseStream;
        }
        catch (AmazonS3Exception missing) when (missing.ErrorCode == "NoSuchKey")
        {
            return null;
        }
    }

    public async Task<(IEnumerable<ListedObject> Objects, string? Next)> ListAsync(
        string prefix, string? page, CancellationToken cancellationToken)
    {
        var request = new ListObjectsV2Request
        {
            BucketName = bucket,
            Prefix = prefix,
            Delimiter = "/",
            ContinuationToken = page,
        };
        var response = await client.ListObjectsV2Async(request, cancellationToken).ConfigureAwait(false);

        // The SDK takes any response with status 200, such as a web page, for an empty listing.
        if (response.Name is null || (response.IsTruncated == true && string.IsNullOrEmpty(response.NextContinuationToken)))
        {
            throw new IOException("the response is not a complete S3 listing; check the endpoint");
        }

        var objects = (response.S3Objects ?? [])
            .Select(static item => new ListedObject(item.Key, item.Size ?? 0, IsFolder: false));
        var folders = (response.CommonPrefixes ?? []).Select(static name => new ListedObject(name, 0, IsFolder: true));
        return (objects.Concat(folders), response.IsTruncated == true ? response.NextContinuationToken : null);
    }

    public async Task DeleteAsync(string path, CancellationToken cancellationToken)
    {
        try
        {
            await client.DeleteObjectAsync(bucket, path, cancellationToken).ConfigureAwait(false);
        }
        catch (AmazonS3Exception missing) when (missing.ErrorCode == "NoSuchKey")
        {
            // Unlike S3, Google Cloud Storage refuses to delete an object twice.
        }
    }

    public void Dispose() => client.Dispose();

    /// <summary>Sends a write with a value for its header If-None-Match, and returns false if the object exists.</summary>
    private async Task<bool> CreateAsync(Func<string?, Task> send)
    {
        var ifNoneMatch = _lacksConditions ? null : "*";
        try
        {
            await send(ifNoneMatch).ConfigureAwait(false);
            return true;
        }
        catch (AmazonS3Exception exists) when (exists.StatusCode == HttpStatusCode.PreconditionFailed)
        {
            return false;
        }
        catch (AmazonS3Exception unknown) when (ifNoneMatch is not null
            && unknown is { StatusCode: HttpStatusCode.NotImplemented } or { ErrorCode: "NotImplemented" })
        {
            // On such a server, only the body's digest keeps a truncated upload out.
            _lacksConditions = true;
            return await CreateAsync(send).ConfigureAwait(false);
        }
    }

    [SuppressMessage("Security", "CA5351", Justification = "A bucket with Object Lock requires this checksum.")]
    private static string DigestOf(Stream content)
    {
        var start = content.Position;
        var digest = MD5.HashData(content);
        content.Position = start;
        return Convert.ToBase64String(digest);
    }
}
