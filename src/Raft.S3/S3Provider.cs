using Amazon;
using Amazon.Runtime;
using Amazon.S3;
using Raft.Backups.Stores;

namespace Raft.S3;

/// <summary>Connects to an <c>s3://</c> URL, with the SDK's own chain of credentials.</summary>
internal sealed class S3Provider : IBucketProvider
{
    public IBucketClient Connect(StoreUrl url)
    {
        var endpoint = url.Option("endpoint");
        var region = url.Option("region");
        var config = new AmazonS3Config
        {
            // Most other servers have no host name for each bucket.
            ForcePathStyle = url.Option("path-style") is { } style ? style == "true" : endpoint is not null,
            MaxErrorRetry = 2,

            // The objects have checksums of their own, and not every server knows the SDK's.
            RequestChecksumCalculation = RequestChecksumCalculation.WHEN_REQUIRED,
            ResponseChecksumValidation = ResponseChecksumValidation.WHEN_REQUIRED,
        };
        if (endpoint is not null)
        {
            config.ServiceURL = endpoint;
            config.AuthenticationRegion = region ?? Environment.GetEnvironmentVariable("AWS_REGION") ?? "us-east-1";
        }
        else if (region is not null)
        {
            config.RegionEndpoint = RegionEndpoint.GetBySystemName(region);
        }

        return new S3BucketClient(new AmazonS3Client(config), url.Bucket);
    }

    public string? Describe(Exception failure) => failure switch
    {
        AmazonS3Exception { ErrorCode: "NoSuchBucket" } => "the bucket does not exist; create it, or correct the URL",

        // Only the message names the missing permission, which may be one for the bucket's KMS key.
        AmazonS3Exception { ErrorCode: "AccessDenied" } denied =>
            $"access is denied ({denied.ErrorCode}: {denied.Message}); check the credentials and their permissions",
        AmazonS3Exception { StatusCode: System.Net.HttpStatusCode.Forbidden } denied =>
            $"access is denied ({denied.ErrorCode}); check the credentials, their permissions and the clock",
        AmazonS3Exception { ErrorCode.Length: > 0 } refused => $"{refused.ErrorCode}: {refused.Message}",
        AmazonClientException when failure.Message.Contains("credentials", StringComparison.OrdinalIgnoreCase) =>
            "no credentials were found; set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or give the process a role "
            + $"({failure.Message.Split('\n')[0].Trim()})",
        AmazonClientException when failure.Message.Contains("RegionEndpoint", StringComparison.Ordinal) =>
            "the region is unknown; add ?region=NAME or ?endpoint=URL to the URL, or set AWS_REGION",
        _ => null,
    };
}
