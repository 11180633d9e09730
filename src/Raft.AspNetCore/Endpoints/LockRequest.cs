using System.Globalization;
using System.Numerics;
using Raft.AspNetCore.Requests;
using Raft.Coordination;
using Raft.Coordination.Messages;

namespace Raft.AspNetCore.Endpoints;

/// <summary>The parameters of an HTTP request about a lock.</summary>
/// <param name="Name">The lock's name.</param>
/// <param name="Owner">The owner that wants it or has it; empty: any owner.</param>
/// <param name="TimeToLive">For how long. Milliseconds.</param>
/// <param name="Wait">How long to wait for it; zero: not at all.</param>
/// <param name="Permits">How many may have it at a time.</param>
/// <param name="Value">The value that the holder proclaims; null: nothing.</param>
/// <param name="Token">Which grant is meant; 0: none.</param>
internal sealed record LockRequest(
    string Name, string Owner, long TimeToLive, TimeSpan Wait, int Permits, string? Value, long Token)
{
    private const int DefaultTimeToLive = 15_000;

    private static readonly int MaxValueLength = new CoordinationLimits().ValueLength;

    /// <summary>
    /// The lock's own owner in the group. A request has no process behind it that would renew all of its locks at once, so each
    /// lock has a life of its own, with one claim. Nobody counts tickets.
    /// </summary>
    public Claim Claim => new($"{Owner}@{Name}", 0);

    /// <summary>Whether the client gave the owner's name, and so may ask again under it.</summary>
    public required bool IsNamed { get; init; }

    /// <summary>Reads a request.</summary>
    /// <param name="target">Its target.</param>
    /// <param name="newOwner">Makes the name of an owner that does not name itself.</param>
    /// <param name="parameters">The parameters that it may have.</param>
    /// <exception cref="RequestRefusedException">It makes no sense.</exception>
    public static LockRequest Read(RequestTarget target, Func<string> newOwner, params ReadOnlySpan<string> parameters)
    {
        target.Allow(parameters);
        return new LockRequest(
            NameIn(target),
            Text(target, "owner") ?? newOwner(),
            Number(target, "ttl-ms", DefaultTimeToLive),
            TimeSpan.FromMilliseconds(Number(target, "wait-ms", 0)),
            Number(target, "permits", 1),
            Proclaimed(target),
            Number(target, "token", 0L))
        {
            IsNamed = target.Parameter("owner") is not null,
        };
    }

    /// <summary>The name after <c>/locks/</c> or <c>/counters/</c>; empty if there is none.</summary>
    public static string NameIn(RequestTarget target) =>
        target.Path.Split('/', 3) is [_, _, var name] ? Uri.UnescapeDataString(name) : string.Empty;

    /// <summary>An owner as HTTP shows it.</summary>
    public string NameOf(Claim claim) =>
        claim.Owner.EndsWith("@" + Name, StringComparison.Ordinal) ? claim.Owner[..^(Name.Length + 1)] : claim.Owner;

    /// <summary>
    /// The value that the holder proclaims. The group would refuse too long a text only after it has given the lock.
    /// </summary>
    private static string? Proclaimed(RequestTarget target)
    {
        var value = Text(target, "value");
        return value is null || value.Length <= MaxValueLength
            ? value
            : throw new RequestRefusedException(
                StatusCodes.Status400BadRequest, $"the value has {value.Length} characters: use at most {MaxValueLength}");
    }

    private static string? Text(RequestTarget target, string name) =>
        target.Parameter(name) is { } text ? Uri.UnescapeDataString(text) : null;

    private static T Number<T>(RequestTarget target, string name, T otherwise)
        where T : INumber<T> => target.Parameter(name) is not { } text
        ? otherwise
        : T.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw new RequestRefusedException(
                StatusCodes.Status400BadRequest, $"{name} '{RequestTarget.Shortened(text)}' must be a whole number");
}
