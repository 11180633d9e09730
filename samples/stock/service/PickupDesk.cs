using System.Security.Cryptography;
using System.Threading.RateLimiting;
using Raft.Collections;

namespace Samples.Stock;

/// <summary>Issues one-time codes with which customers pick up their orders, at any process.</summary>
public sealed class PickupDesk(
    IReplicatedDictionary<string, string> codes,
    IReplicatedDictionary<string, bool> flags,
    IReplicatedDictionary<string, long> attempts)
{
    public const string ClosedFlag = "pickup-closed";

    public async Task<string> IssueAsync(string order)
    {
        var code = RandomNumberGenerator.GetString("0123456789", 6);
        await codes.SetAsync(order, code, TimeSpan.FromMinutes(5));
        return code;
    }

    /// <summary>Accepts a code once, even if two processes get it at the same time.</summary>
    public async Task<bool> RedeemAsync(string order, string code) =>
        await flags.GetAsync(ClosedFlag) is not { Value: true }
        && await codes.GetAsync(order) is { } issued && issued.Value == code
        && await codes.TryCommitAsync(change => change.Remove(order, ifVersion: issued.Version));

    /// <summary>Allows three attempts per order and minute, so that nobody can guess a code.</summary>
    public RateLimiter CreateLimiter(string order) => new ReplicatedRateLimiter(
        attempts, order, new() { PermitLimit = 3, Window = TimeSpan.FromMinutes(1), RefusesDuringOutage = true });
}
