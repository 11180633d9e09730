using System.Globalization;
using System.Numerics;
using Raft.AspNetCore.Requests;
using Raft.Locks;
using Raft.Locks.Messages;

namespace Raft.AspNetCore.Endpoints;

/// <summary>The parameters of an HTTP lock request.</summary>
/// <param name="Name">The lock's name.</param>
/// <param name="Owner">The owner that requests or holds the lock; empty for any owner.</param>
/// <param name="TimeToLive">The time to live, in milliseconds.</param>
/// <param name="Wait">How long to wait for the lock; zero to fail immediately.</param>
/// <param name="Permits">The maximum number of concurrent holders.</param>
/// <param name="Value">The value that the holder publishes, or null.</param>
/// <param name="Token">The fencing token of the grant, or 0 for none.</param>
internal sealed record LockRequest(
    string Name, string Owner, long TimeToLive, TimeSpan Wait, int Permits, string? Value, long Token)
{
    private const int DefaultTimeToLive = 15_000;

    private static readonly int MaxValueLength = new CoordinationLimits().ValueLength;

    /// <summary>
    /// The coordinator claim for this request, with the owner name <c>owner@lock</c>. An HTTP client renews each of its locks
    /// separately, so each lock is registered as a separate owner with a single claim, which needs no ticket number.
    /// </summary>
    public LockClaim Claim => new($"{Owner}@{Name}", 0);

    /// <summary>Whether the client supplied the owner name, and can therefore retry with it.</summary>
    public required bool HasExplicitOwner { get; init; }

    /// <summary>Parses a request.</summary>
    /// <param name="target">The request target.</param>
    /// <param name="newOwner">Supplies the owner name if the request has none.</param>
    /// <param name="parameters">The allowed query parameters.</param>
    /// <exception cref="RequestRefusedException">A parameter is unknown or invalid.</exception>
    public static LockRequest Read(RequestTarget target, Func<string> newOwner, params ReadOnlySpan<string> parameters)
    {
        target.AllowOnly(parameters);
        return new LockRequest(
            ParseName(target),
            ParseOwner(target) ?? newOwner(),
            Number(target, "ttl-ms", DefaultTimeToLive),
            TimeSpan.FromMilliseconds(Number(target, "wait-ms", 0)),
            Number(target, "permits", 1),
            ParseValue(target),
            Number(target, "token", 0L))
        {
            HasExplicitOwner = target.Parameter("owner") is not null,
        };
    }

    /// <summary>Returns the name after <c>/locks/</c> or <c>/counters/</c>, or an empty string if there is none.</summary>
    public static string ParseName(RequestTarget target) =>
        target.Path.Split('/', 3) is [_, _, var name] ? Uri.UnescapeDataString(name) : string.Empty;

    /// <summary>Returns a claim's owner name as HTTP clients see it, without the lock name suffix.</summary>
    public static string OwnerNameOf(LockClaim claim, string name) =>
        claim.Owner.EndsWith("@" + name, StringComparison.Ordinal) ? claim.Owner[..^(name.Length + 1)] : claim.Owner;

    public string OwnerNameOf(LockClaim claim) => OwnerNameOf(claim, Name);

    /// <summary>Two scripts whose variable is unset would otherwise be one owner, and take the lock from each other.</summary>
    private static string? ParseOwner(RequestTarget target)
    {
        var owner = Text(target, "owner");
        return owner is null || !string.IsNullOrWhiteSpace(owner)
            ? owner
            : throw new RequestRefusedException(
                StatusCodes.Status400BadRequest,
                "the parameter 'owner' is empty: give a name that no other caller uses, or leave the parameter out");
    }

    /// <summary>
    /// Parses the value to publish. Its length is checked here, because the group would reject it only after granting the
    /// lock.
    /// </summary>
    private static string? ParseValue(RequestTarget target)
    {
        var value = Text(target, "value");
        return value is null || value.Length <= MaxValueLength
            ? value
            : throw new RequestRefusedException(
                StatusCodes.Status400BadRequest, $"the value has {value.Length} characters: use at most {MaxValueLength}");
    }

    private static string? Text(RequestTarget target, string name) =>
        target.Parameter(name) is { } text ? Uri.UnescapeDataString(text) : null;

    private static T Number<T>(RequestTarget target, string name, T defaultValue)
        where T : INumber<T>
    {
        if (target.Parameter(name) is not { } text)
        {
            return defaultValue;
        }

        if (T.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number))
        {
            return number;
        }

        throw new RequestRefusedException(
            StatusCodes.Status400BadRequest, $"{name} '{RequestTarget.Truncate(text)}' must be a non-negative integer");
    }
}
