using System.Globalization;
using Raft.Actors.Protocol;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Coordination.Client;
using Raft.Coordination.Messages;
using Raft.Partitions;
using Done = Raft.Coordination.Messages.Done;

namespace Raft.AspNetCore.Endpoints;

/// <summary>
/// The HTTP endpoints for locks and counters: <c>/locks/{name}</c> and <c>/counters/{name}</c>. A holder measures its time to
/// live from when it sent its last successful request, so the server never renews a lock on its behalf.
/// </summary>
internal sealed class LockEndpoints
{
    /// <summary>The route parameter that holds the lock or counter name.</summary>
    public const string NameParameter = "resource";

    // How long a waiter keeps its queue position after its last request, in milliseconds. It is longer than a single request
    // may wait.
    private const long PlaceIsKept = 10_000;

    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly Func<HttpContext, Deadline, ICoordinationGroup> _groupOf;
    private readonly EndpointSettings _settings;

    public LockEndpoints(RaftGateway gateway, EndpointSettings settings) => (_groupOf, _settings) =
        ((context, deadline) => new LockGroup(gateway, context.Connection.RemoteIpAddress, deadline), settings);

    /// <summary>
    /// Creates endpoints for partitioned locks. Each request is routed to the same slot that the .NET client uses for that
    /// name.
    /// </summary>
    public LockEndpoints(PartitionClient partitions, EndpointSettings settings) => (_groupOf, _settings) = (
        (context, deadline) => new PartitionedLockGroup(
            partitions.For(CoordinationClient.PartitionKeyOf(LockRequest.NameIn(Target(context)))), deadline),
        settings);

    public static void Map(IEndpointRouteBuilder routes, Func<HttpContext, LockEndpoints> of)
    {
        routes.MapGet("/locks/{**resource}", context => of(context).AnswerAsync(context, of(context).InspectAsync));
        routes.MapPost("/locks/{**resource}", context => of(context).AnswerAsync(context, of(context).AcquireAsync));
        routes.MapPut("/locks/{**resource}", context => of(context).AnswerAsync(context, of(context).RenewAsync));
        routes.MapDelete("/locks/{**resource}", context => of(context).AnswerAsync(context, of(context).ReleaseAsync));
        routes.MapPost("/counters/{**resource}", context => of(context).AnswerAsync(context, of(context).CountAsync));
    }

    private static RequestTarget Target(HttpContext context) => context.Features.GetRequired<RequestTargetFeature>().Target;

    private static string NewOwner() => Guid.NewGuid().ToString("N");

    /// <summary>
    /// Rejects a renewal or release without an owner. Unlike an acquisition, it cannot use a generated owner name.
    /// </summary>
    private static string NoOwner() => throw new RequestRefusedException(
        StatusCodes.Status400BadRequest, "the parameter 'owner' is missing; use the one that POST returned");

    private static RequestRefusedException NoToken() => new(
        StatusCodes.Status400BadRequest, "the parameter 'token' is missing; use the one that POST returned");

    private static Task DoneAsync(HttpContext context, object body) =>
        JsonAnswer.WriteAsync(context, StatusCodes.Status200OK, body);

    private static Task RefusedAsync(HttpContext context, CoordinationAnswer answer) => answer switch
    {
        Refused refused =>
            JsonAnswer.ErrorAsync(context, StatusCodes.Status400BadRequest, refused.Reason, Outcome.NotDone),
        Expired or Outdated => JsonAnswer.ErrorAsync(
            context, StatusCodes.Status410Gone, "this owner's hold has expired, and another owner may have the lock", Outcome.NotDone),
        _ => throw new NotSupportedException(answer.GetType().Name),
    };

    private async Task AnswerAsync(HttpContext context, Func<HttpContext, ICoordinationGroup, Task> answer)
    {
        try
        {
            var deadline = Deadline.After(_settings.RequestTimeout);
            await answer(context, _groupOf(context, deadline));
        }
        catch (GatewayFailureException failure)
        {
            await FailureAnswer.WriteAsync(context, failure.Answer, _settings);
        }
    }

    private async Task InspectAsync(HttpContext context, ICoordinationGroup group)
    {
        var asked = LockRequest.Read(Target(context), static () => string.Empty);
        var found = await group.InspectAsync(asked.Name, context.RequestAborted);
        await DoneAsync(context, new
        {
            Holders = found.Holders.Select(holder => new { Owner = asked.NameOf(holder.Claim), holder.Token, holder.Value }),
            Waiting = found.Waiting.Select(asked.NameOf),
        });
    }

    /// <summary>
    /// Acquires the lock, or joins its wait queue. A client that repeats the request with the same owner keeps its lock or
    /// queue position. An unsuccessful claim with a generated owner is cancelled when the request ends, because the client
    /// cannot refer to it again.
    /// </summary>
    private async Task AcquireAsync(HttpContext context, ICoordinationGroup group)
    {
        var wanted = LockRequest.Read(Target(context), NewOwner, "owner", "ttl-ms", "wait-ms", "permits", "value");
        var (owner, life, isHeld) = (wanted.Claim.Owner, 0L, false);
        try
        {
            // The queue position expires quickly, because the client may never retry.
            var enter = new Enter(owner, Math.Min(wanted.TimeToLive, PlaceIsKept));
            var entered = await EnterTwiceAsync(group, enter, context.RequestAborted);
            if (entered is Entered alive)
            {
                life = alive.Life;
                isHeld = await AcquireAsync(context, group, wanted, life) && !context.RequestAborted.IsCancellationRequested;
            }
            else
            {
                await RefusedAsync(context, entered);
            }
        }
        finally
        {
            if (!isHeld && life > 0 && !wanted.IsNamed)
            {
                await EndAsync(context, new Leave(owner, life));
            }
        }
    }

    /// <summary>
    /// Registers an owner so that only a release with the token can end its hold. The coordinator demands the token of an owner
    /// that has entered more than once (<c>Owner.Enter</c>), and that rule cannot change: logs of version 0.1.0 must replay
    /// unchanged, and its replicas must agree with ours. Both commands are sent at once, so they usually share one write.
    /// </summary>
    /// <returns>A refusal, or the earlier incarnation. If the two differ, that one has expired and gets no lock.</returns>
    private async Task<CoordinationAnswer> EnterTwiceAsync(ICoordinationGroup group, Enter enter, CancellationToken aborted)
    {
        var results = await Task.WhenAll(
            group.ApplyAsync(enter, _settings.RequestTimeout, aborted),
            group.ApplyAsync(enter, _settings.RequestTimeout, aborted));
        return results.MinBy(static result => (result as Entered)?.Life ?? 0)!;
    }

    /// <summary>Acquires the lock for a registered owner, and writes the response.</summary>
    /// <returns>Whether the response granted the lock.</returns>
    private async Task<bool> AcquireAsync(HttpContext context, ICoordinationGroup group, LockRequest wanted, long life)
    {
        var (name, claim, aborted) = (wanted.Name, wanted.Claim, context.RequestAborted);
        var acquire = new Acquire(
            name, claim.Owner, claim.Ticket, wanted.Wait > TimeSpan.Zero, wanted.Permits, life, wanted.TimeToLive);

        // Limit the wait, so that the lock still has a useful time to live when the response arrives, and the response
        // arrives before the request times out.
        var patience = Deadline.After(wanted.Wait)
            .AtMost(TimeSpan.FromMilliseconds(wanted.TimeToLive) / 2)
            .AtMost(_settings.RequestTimeout / 2)
            .AtMost(TimeSpan.FromMilliseconds(PlaceIsKept) / 2);
        var line = new WaitingLine(group, TimeProvider.System, PollInterval);
        while (true)
        {
            switch (await group.ApplyAsync(acquire, _settings.RequestTimeout, aborted))
            {
                case Granted granted:
                    if (wanted.Value is { } value
                        && await ProclaimAsync(group, new Proclaim(name, granted.Token, value), aborted)
                            is var proclaimed and not Done)
                    {
                        await RefusedAsync(context, proclaimed);
                        return false;
                    }

                    await DoneAsync(context, new { wanted.Owner, granted.Token, TimeToLiveMs = wanted.TimeToLive });
                    return true;
                case Held held:
                    await HeldAsync(context, $"'{name}' is held by {wanted.NameOf(new Claim(held.Owner, 0))}");
                    return false;
                case Waiting waiting when patience.Remaining == TimeSpan.Zero:
                    await HeldAsync(
                        context,
                        $"'{name}' is not free yet, with {waiting.Ahead} waiters ahead of {wanted.Owner}; " + (wanted.IsNamed
                            ? $"retry with the same owner within {PlaceIsKept / 1000} s to keep the queue position"
                            : "pass the parameter 'owner' to keep the queue position across retries"));
                    return false;
                case Waiting waiting:
                    await line.TurnAsync(name, claim, waiting, patience.Remaining, aborted);
                    break;
                case var refused:
                    await RefusedAsync(context, refused);
                    return false;
            }
        }

        static Task HeldAsync(HttpContext context, string reason) =>
            JsonAnswer.ErrorAsync(context, StatusCodes.Status409Conflict, reason, Outcome.NotDone);
    }

    /// <summary>
    /// Publishes the holder's value. The lock is already held at this point, so a failure is reported with an unknown outcome
    /// rather than as not done.
    /// </summary>
    private async Task<CoordinationAnswer> ProclaimAsync(ICoordinationGroup group, Proclaim proclaim, CancellationToken aborted)
    {
        try
        {
            return await group.ApplyAsync(proclaim, _settings.RequestTimeout, aborted);
        }
        catch (GatewayFailureException failure)
        {
            throw new GatewayFailureException(new GatewayAnswer.Silent(
                $"the lock was acquired, but its value may not be set; send the request again ({failure.Message})",
                Outcome.Unknown,
                TimedOut: false));
        }
    }

    /// <summary>
    /// Removes an owner that will not be used again, even if its client has disconnected. If the group does not respond in
    /// time, the owner expires after its time to live.
    /// </summary>
    private async Task EndAsync(HttpContext context, Leave leave)
    {
        var deadline = Deadline.After(_settings.RequestTimeout);
        while (deadline.Remaining > TimeSpan.Zero)
        {
            try
            {
                var group = _groupOf(context, deadline);
                await group.ApplyAsync(leave, _settings.RequestTimeout, CancellationToken.None);
                return;
            }
            catch (GatewayFailureException)
            {
                await Task.Delay(PollInterval);
            }
        }
    }

    private async Task RenewAsync(HttpContext context, ICoordinationGroup group)
    {
        var held = LockRequest.Read(Target(context), NoOwner, "owner", "token");
        var keep = new KeepAlive(held.Claim.Owner, Token: held.Token > 0 ? held.Token : throw NoToken());
        var answer = await group.ApplyAsync(keep, _settings.RequestTimeout, context.RequestAborted);
        await (answer is KeptAlive alive
            ? DoneAsync(context, new { held.Owner, held.Token, TimeToLiveMs = alive.TimeToLive })
            : RefusedAsync(context, answer));
    }

    /// <summary>
    /// Releases the hold that has this token. Without a token it only leaves the queue, because a delayed request must not end a
    /// later hold of the same owner.
    /// </summary>
    private async Task ReleaseAsync(HttpContext context, ICoordinationGroup group)
    {
        var held = LockRequest.Read(Target(context), NoOwner, "owner", "token");
        var release = new Release(held.Name, held.Claim.Owner, held.Claim.Ticket, held.Token);
        var answer = await group.ApplyAsync(release, _settings.RequestTimeout, context.RequestAborted);
        await (answer switch
        {
            Done => DoneAsync(context, new { Outcome = JsonAnswer.Text(Outcome.Done) }),
            Refused when held.Token == 0 => throw new RequestRefusedException(
                StatusCodes.Status400BadRequest,
                $"owner '{held.Owner}' holds '{held.Name}', and without the parameter 'token' DELETE only leaves the queue; "
                    + "send the token that POST returned, or let the hold expire"),
            _ => RefusedAsync(context, answer),
        });
    }

    private async Task CountAsync(HttpContext context, ICoordinationGroup group)
    {
        var target = Target(context);
        target.Allow("add");
        var text = target.Parameter("add") ?? "0";
        if (!long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var delta))
        {
            throw new RequestRefusedException(
                StatusCodes.Status400BadRequest, $"add '{RequestTarget.Shortened(text)}' must be an integer");
        }

        var name = LockRequest.NameIn(target);
        var answer = await group.ApplyAsync(new Add(name, delta), _settings.RequestTimeout, context.RequestAborted);
        await (answer is Counted counted ? DoneAsync(context, new { counted.Value }) : RefusedAsync(context, answer));
    }
}
