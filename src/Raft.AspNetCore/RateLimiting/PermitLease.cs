using System.Threading.RateLimiting;

namespace Raft.AspNetCore.RateLimiting;

/// <summary>A decision that holds no resources.</summary>
internal sealed class PermitLease(bool isAcquired, TimeSpan? retryAfter = null) : RateLimitLease
{
    public static readonly PermitLease Granted = new(isAcquired: true);
    public static readonly PermitLease Refused = new(isAcquired: false);

    public override bool IsAcquired => isAcquired;

    public override IEnumerable<string> MetadataNames => retryAfter is null ? [] : [MetadataName.RetryAfter.Name];

    public override bool TryGetMetadata(string metadataName, out object? metadata)
    {
        metadata = metadataName == MetadataName.RetryAfter.Name ? retryAfter : null;
        return metadata is not null;
    }
}
