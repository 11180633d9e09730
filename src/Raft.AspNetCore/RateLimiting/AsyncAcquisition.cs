using System.Threading.RateLimiting;
using Microsoft.AspNetCore.RateLimiting;
using Microsoft.Extensions.Options;

namespace Raft.AspNetCore.RateLimiting;

/// <summary>
/// Makes the rate limiting middleware ask each limiter once. It first tries all of them synchronously, which a replicated one
/// cannot grant, and then asks all of them again, although a window gives no permit back. The global limiter comes first, so its
/// refusal of that first attempt keeps it from the others. Raft.Hosting registers this class by name, as its interface.
/// </summary>
internal sealed class AsyncAcquisition : IPostConfigureOptions<RateLimiterOptions>
{
    public void PostConfigure(string? name, RateLimiterOptions options) =>
        options.GlobalLimiter = new GlobalLimiter(options.GlobalLimiter);

    /// <param name="inner">The application's global limiter, if it has one.</param>
    private sealed class GlobalLimiter(PartitionedRateLimiter<HttpContext>? inner) : PartitionedRateLimiter<HttpContext>
    {
        public override RateLimiterStatistics? GetStatistics(HttpContext resource) => inner?.GetStatistics(resource);

        protected override RateLimitLease AttemptAcquireCore(HttpContext resource, int permitCount) => permitCount == 0
            ? inner?.AttemptAcquire(resource, permitCount) ?? PermitLease.Granted
            : PermitLease.Refused;

        protected override ValueTask<RateLimitLease> AcquireAsyncCore(
            HttpContext resource, int permitCount, CancellationToken cancellationToken) =>
            inner?.AcquireAsync(resource, permitCount, cancellationToken) ?? new(PermitLease.Granted);
    }
}
