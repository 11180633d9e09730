using System.Globalization;
using System.Net;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Locks;
using Raft.Locks.Client;
using Raft.Locks.Messages;
using Done = Raft.Locks.Messages.Done;

namespace Raft.AspNetCore.Endpoints;

/// <summary>
/// The HTTP endpoints for locks and counters: <c>/locks/{name}</c> and <c>/counters/{name}</c>. A holder measures its time to
/// live from when it sent its last successful request, so the server never renews a lock on its behalf.
/// </summary>
internal sealed class LockEndpoints(RaftGateway gateway, EndpointSettings settings)
{
    /// <summary>The route parameter that holds the lock or counter name.</summary>
    public const string NameParameter = "resource";

    // How long a waiter keeps its queue position after its last request, in milliseconds. It is longer than a single request
    // may wait.
    private const long QueuePositionTtlMs = 10_000;

    private readonly DepartedWaiters _departed =
        new(() => new LockGroup(gateway, client: null, Deadline.After(settings.RequestTimeout)), settings.RequestTimeout);

    public static void Map(IEndpointRouteBuilder routes, Func<HttpContext, LockEndpoints> resolve)
    {
        routes.MapGet("/locks/{**resource}", context => resolve(context).HandleAsync(context, resolve(context).InspectAsync));
        routes.MapPost("/locks/{**resource}", context => resolve(context).HandleAsync(context, resolve(context).AcquireAsync));
        routes.MapPut("/locks/{**resource}", context => resolve(context).HandleAsync(context, resolve(context).RenewAsync));
        routes.MapDelete("/locks/{**resource}", context => resolve(context).HandleAsync(context, resolve(context).ReleaseAsync));
        routes.MapPost("/counters/{**resource}", context => resolve(context).HandleAsync(context, resolve(context).CountAsync));
    }

    public static LockView Show(ResourceInfo resource, string name) => new(
        resource.Holders.Select(holder =>
            new HolderView(LockRequest.OwnerNameOf(holder.Claim, name), holder.Token, holder.Value)),
        resource.Waiting.Select(claim => LockRequest.OwnerNameOf(claim, name)));

    private static RequestTarget Target(HttpContext context) => context.Features.GetRequired<RequestTargetFeature>().Target;

    private static bool IsNotDone(Exception failure) => (failure as GatewayFailureException)?.Response
        is GatewayResponse.Failed { Failure.Outcome: RaftOutcome.NotDone }
        or GatewayResponse.NoResponse { Outcome: RaftOutcome.NotDone };

    // The queue position expires quickly, because the client may never retry.
    private static long QueueTimeOf(LockRequest request) => Math.Min(request.TimeToLive, QueuePositionTtlMs);

    private static string NewOwner() => Guid.NewGuid().ToString("N");

    /// <summary>
    /// Rejects a renewal or release without an owner. Unlike an acquisition, it cannot use a generated owner name.
    /// </summary>
    private static string ThrowMissingOwner() => throw new RequestRefusedException(
        StatusCodes.Status400BadRequest, "the parameter 'owner' is missing; use the one that POST returned");

    private static RequestRefusedException MissingToken() => new(
        StatusCodes.Status400BadRequest, "the parameter 'token' is missing; use the one that POST returned");

    private static Task WriteOkAsync(HttpContext context, object body) =>
        JsonResponse.WriteAsync(context, StatusCodes.Status200OK, body);

    private static Task WriteRefusalAsync(HttpContext context, CoordinationResult response) => response switch
    {
        Refused refused =>
            JsonResponse.ErrorAsync(context, StatusCodes.Status400BadRequest, refused.Reason, RaftOutcome.NotDone),
        Expired or Outdated => JsonResponse.ErrorAsync(
            context, StatusCodes.Status410Gone, "this owner's hold has expired, and another owner may have the lock",
            RaftOutcome.NotDone),
        _ => throw new NotSupportedException(response.GetType().Name),
    };

    private LockGroup GroupOf(HttpContext context, Deadline deadline) =>
        new(gateway, context.Connection.RemoteIpAddress, deadline);

    private async Task HandleAsync(HttpContext context, Func<HttpContext, LockGroup, Task> handler)
    {
        try
        {
            var deadline = Deadline.After(settings.RequestTimeout);
            await handler(context, GroupOf(context, deadline));
        }
        catch (GatewayFailureException failure)
        {
            await FailureResponse.WriteAsync(context, failure.Response, settings);
        }
    }

    private async Task InspectAsync(HttpContext context, LockGroup group)
    {
        var request = LockRequest.Read(Target(context), static () => string.Empty);
        var found = await group.InspectAsync(new Inspect(request.Name), context.RequestAborted);
        await WriteOkAsync(context, Show(found, request.Name));
    }

    /// <summary>
    /// Acquires the lock, or joins its wait queue. A client that repeats the request with the same owner keeps its lock or
    /// queue position. An unsuccessful claim with a generated owner is cancelled when the request ends, because the client
    /// cannot refer to it again.
    /// </summary>
    private async Task AcquireAsync(HttpContext context, LockGroup group)
    {
        var request = LockRequest.Read(Target(context), NewOwner, "owner", "ttl-ms", "wait-ms", "permits", "value");
        var acquire = new Acquire(
            request.Name, request.Claim.Owner, request.Claim.Ticket, request.Wait > TimeSpan.Zero, request.Permits,
            TimeToLive: request.TimeToLive);
        var claim = new RequestClaim(
            group, acquire, QueueTimeOf(request), command => group.ApplyAsync(command, settings.RequestTimeout, default));
        var client = context.Connection.RemoteIpAddress;
        _departed.Remove(acquire.Name, acquire.Owner);
        bool isHeld;
        try
        {
            isHeld = await AcquireAsync(context, group, request, claim);
        }
        catch (Exception failure) when (
            !request.HasExplicitOwner && (claim.HasEntered || !IsNotDone(failure))
            && context.Response is not { HasStarted: true, StatusCode: StatusCodes.Status200OK })
        {
            // The failure's response must not wait for the end of an outage.
            _ = CleanUpAsync(client, claim.Leave);
            throw;
        }
        finally
        {
            if (request.HasExplicitOwner && claim.Departure is { } departure)
            {
                _ = CleanUpAsync(client, departure);
            }
            else if (request.HasExplicitOwner && claim.Queued is { PassesOver: null })
            {
                _departed.Add(acquire, TimeSpan.FromMilliseconds(QueueTimeOf(request)));
            }
        }

        if (!isHeld && !request.HasExplicitOwner)
        {
            await CleanUpAsync(client, claim.Leave);
        }
    }

    /// <summary>Acquires the lock, and writes the response.</summary>
    /// <returns>Whether the client may have received the lock.</returns>
    private async Task<bool> AcquireAsync(HttpContext context, LockGroup group, LockRequest request, RequestClaim claim)
    {
        var name = request.Name;
        var aborted = context.RequestAborted;

        // Limit the wait, so that the lock still has a useful time to live when the response arrives, and the response
        // arrives before the request times out.
        var maxWait = new[] { request.Wait, TimeSpan.FromMilliseconds(QueueTimeOf(request)) / 2, settings.RequestTimeout / 2 };
        switch (await claim.AcquireAsync(maxWait.Min(), TimeProvider.System, aborted))
        {
            case Granted granted:
                if (request.Value is { } value
                    && await ProclaimAsync(group, new(name, granted.Token, value), aborted) is var proclaimed and not Done)
                {
                    await WriteRefusalAsync(context, proclaimed);
                    return false;
                }

                // A client that disconnects once the response has begun may have read it.
                aborted.ThrowIfCancellationRequested();
                await WriteOkAsync(context, new LockGrant(request.Owner, granted.Token, request.TimeToLive));
                return true;
            case Held held:
                await WriteConflictAsync(context, $"'{name}' is held by {request.OwnerNameOf(new LockClaim(held.Owner, 0))}");
                return false;
            case Waiting waiting:
                await WriteConflictAsync(
                    context,
                    $"'{name}' is not free yet, with {waiting.Ahead} waiters ahead of {request.Owner}; "
                        + (request.HasExplicitOwner
                            ? $"retry with the same owner within {QueueTimeOf(request)} ms to keep the queue position"
                            : "pass the parameter 'owner' to keep the queue position across retries"));
                return false;
            case var refused:
                await WriteRefusalAsync(context, refused);
                return false;
        }

        static Task WriteConflictAsync(HttpContext context, string reason) =>
            JsonResponse.ErrorAsync(context, StatusCodes.Status409Conflict, reason, RaftOutcome.NotDone);
    }

    /// <summary>
    /// Publishes the holder's value. The lock is already held at this point, so a failure is reported with an unknown outcome
    /// rather than as not done.
    /// </summary>
    private async Task<CoordinationResult> ProclaimAsync(LockGroup group, Proclaim proclaim, CancellationToken aborted)
    {
        try
        {
            return await group.ApplyAsync(proclaim, settings.RequestTimeout, aborted);
        }
        catch (GatewayFailureException failure)
        {
            throw new GatewayFailureException(new GatewayResponse.NoResponse(
                $"the lock was acquired, but its value may not be set; send the request again ({failure.Message})",
                RaftOutcome.Unknown,
                TimedOut: false));
        }
    }

    /// <summary>
    /// Sends a command for a request that has ended, even if its client has disconnected. If the group does not respond in
    /// time, the owner expires after its time to live.
    /// </summary>
    private async Task CleanUpAsync(IPAddress? client, CoordinationCommand command)
    {
        var deadline = Deadline.After(settings.RequestTimeout);
        while (deadline.Remaining > TimeSpan.Zero)
        {
            try
            {
                await new LockGroup(gateway, client, deadline).ApplyAsync(command, settings.RequestTimeout, default);
                return;
            }
            catch (GatewayFailureException)
            {
                await Task.Delay(RequestClaim.RetryInterval);
            }
        }
    }

    private async Task RenewAsync(HttpContext context, LockGroup group)
    {
        var held = LockRequest.Read(Target(context), ThrowMissingOwner, "owner", "token");
        var keep = new KeepAlive(held.Claim.Owner, Token: held.Token > 0 ? held.Token : throw MissingToken());
        var response = await group.ApplyAsync(keep, settings.RequestTimeout, context.RequestAborted);
        await (response is KeptAlive alive
            ? WriteOkAsync(context, new LockGrant(held.Owner, held.Token, alive.TimeToLive))
            : WriteRefusalAsync(context, response));
    }

    /// <summary>
    /// Releases the hold that the request's fencing token identifies. Without a token it only removes the owner from the wait
    /// queue, because a delayed request must not end a later hold of the same owner.
    /// </summary>
    private async Task ReleaseAsync(HttpContext context, LockGroup group)
    {
        var held = LockRequest.Read(Target(context), ThrowMissingOwner, "owner", "token");
        var release = new Release(held.Name, held.Claim.Owner, held.Claim.Ticket, held.Token);
        var response = await group.ApplyAsync(release, settings.RequestTimeout, context.RequestAborted);
        await (response switch
        {
            Done => WriteOkAsync(context, new DoneResult()),
            Refused when held.Token == 0 => throw new RequestRefusedException(
                StatusCodes.Status400BadRequest,
                $"owner '{held.Owner}' holds '{held.Name}', and without the parameter 'token' DELETE only leaves the queue; "
                    + "send the token that POST returned, or let the hold expire"),
            _ => WriteRefusalAsync(context, response),
        });
    }

    private async Task CountAsync(HttpContext context, LockGroup group)
    {
        var target = Target(context);
        target.AllowOnly("add");
        var text = target.Parameter("add") ?? "0";
        if (!long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var delta))
        {
            throw new RequestRefusedException(
                StatusCodes.Status400BadRequest, $"add '{RequestTarget.Truncate(text)}' must be an integer");
        }

        var name = LockRequest.ParseName(target);
        var response = await CounterAddition.ApplyAsync(
            group, new Add(name, delta), settings.RequestTimeout, context.RequestAborted);
        await (response is Counted counted
            ? WriteOkAsync(context, new CounterView(counted.Value))
            : WriteRefusalAsync(context, response));
    }
}
