using Raft.Actors.Client;
using Raft.Actors.Protocol.Serialization;
using Raft.Partitions.Messages;

namespace Raft.Partitions.Client;

/// <summary>
/// A client request addressed to one hash slot. A bare <see cref="ClientRequest"/> goes to the group that replicates the
/// partition map instead.
/// </summary>
internal sealed record SlotRequest(int Slot, ClientRequest Request) : INoSerializationVerificationNeeded;

/// <summary>
/// A request for one replica of the partition that owns a hash slot, selected by its position in the partition's replica
/// list. It is dropped if there is no such replica.
/// </summary>
internal sealed record ReplicaRequest(int Slot, int Position, object Request) : INoSerializationVerificationNeeded;

/// <summary>
/// Routes each request to the partition that owns its hash slot. A command is retried at that partition, within a session
/// there, until its log entry yields a result. It is rerouted only if that result says that the partition does not serve the
/// slot. Sessions therefore never move between partitions, and no command is applied twice. A forced recovery could still
/// commit an earlier attempt of a refused command, so such a command ends there with an unknown outcome.
/// </summary>
internal sealed partial class RouterActor(GroupAccess groups, PayloadCodec codec) : MapActor(groups)
{
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromSeconds(5);
    private static readonly TimeSpan MaxBackoff = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan MinExpiryDelay = TimeSpan.FromMilliseconds(10);

    private List<RoutedCall> _waiting = [];
    private int _pendingCount;
    private long _lastNumber;
    private bool _isRefreshing;
    private string? _mapFailure;

    private enum Tick
    {
        Refresh,
        SendWaiting,
        Expire,
    }

    protected override void PreStart() => RefreshOnce();

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case SlotRequest request when _pendingCount >= Groups.Client.MaxRequests:
                request.Request.ResponseRefOf(Sender).Tell(new Overloaded(_pendingCount, Groups.Client.MinBackoff));
                break;
            case SlotRequest request:
                StartCall(request.Slot, request.Request);
                break;
            case ReplicaRequest query:
                Forward(query);
                break;
            case ClientRequest request:
                Ask(Partition.MapId, request, new MapCall(Sender));
                break;
            case Tick.Refresh:
                RefreshOnce();
                break;
            case Tick.SendWaiting:
                var calls = _waiting;
                _waiting = [];
                calls.ForEach(Retry);
                break;
            case Tick.Expire:
                ExpireHeld();
                break;
            case IWatchRequest watch:
                const string Reason = "a slot does not support actor subscriptions; use WatchAsync or WatchSource";
                watch.Subscriber.Tell(new WatchEnded(watch.From, WatchEnd.Refused, Reason), Self);
                break;
            default:
                base.OnReceive(message);
                break;
        }
    }

    protected override void OnResult(object step, object result)
    {
        switch (step)
        {
            case MapCall call:
                call.ReplyTo.Tell(result, Self);
                break;
            case SlotCall { IsRoutedAgain: true } sent when result is DeadlineExceeded:
                Send(sent.Call);
                break;
            case SlotCall { Call.IsOrdered: true } sent:
                OnCommandResponse(sent.Call, sent.Partition, result);
                break;
            case SlotCall sent:
                OnSlotResponse(sent.Call, sent.Partition, result);
                break;
            case SignalWait wait:
                Finish(wait.Call, wait.Changes);
                break;
            default:
                OnRefreshed(null);
                break;
        }
    }

    // Only a failed refresh of the partition map reaches this method. Failures of other requests are delivered to OnResult.
    protected override void OnFailure(object step, string reason) => OnRefreshed(reason);

    private static bool IsRefusal(object response) =>
        SlotEnvelope.IsRefusal((response as Applied)?.Result ?? (response as ReadResult)?.Result);

    private Partition? BootstrappedPartitionOf(int slot) =>
        !Map.Owners.IsEmpty && Map.Find(Map.Owners[slot]) is { IsBootstrapped: true } partition ? partition : null;

    private bool IsSuperseded(int partition, int slot) =>
        Map.Owners.IsEmpty || (Map.Owners[slot] != partition && Map.Find(partition) is null);

    private ChangeSource SourceOf(ReadResult read, int partition) => read.Source with { Partition = partition, Map = Identity };

    private void Forward(ReplicaRequest request)
    {
        if (BootstrappedPartitionOf(request.Slot) is { } partition && request.Position < partition.Replicas.Length)
        {
            Groups.Resolve(partition.Id, Map.FindServer(partition.Replicas[request.Position])!.Address).Forward(request.Request);
        }
    }

    private void StartCall(int slot, ClientRequest request)
    {
        var replyTo = request.ResponseRefOf(Sender);
        try
        {
            IRaftRequest wrapped = request.Request switch
            {
                Apply { Session: null } apply => apply with { Extensions = SlotEnvelope.Wrap(slot, apply.Extensions.Span) },
                Read read => read with { Query = SlotEnvelope.WrapQuery(slot, codec.EncodeRequest(read.Query)) },
                ReadChanges watch => new Read(
                    PartitionJson.Write<PartitionQuery>(new ReadSlotChanges(slot, watch.From, watch.Prefix))),
                var other => throw new PayloadException(
                    $"a key's client supports only Read, ReadChanges, and Apply without a session, but got {other}"),
            };
            _pendingCount++;
            var deadline = Now + (request.Timeout ?? Groups.Client.Timeout);

            // A slot may move, so this actor checks the source of its changes, and the partition's client does not.
            var routed = request with { Request = wrapped, Poll = null, Context = null, NeedsServers = request.Request is Read };
            var call = new RoutedCall(slot, routed, replyTo, Now, deadline)
            {
                Number = ++_lastNumber,
                LastRecovery = Map.LastRecovery,
                Watch = request.Request as ReadChanges,
                Poll = request.Poll,
            };
            if (call.IsOrdered)
            {
                StartCommand(call);
            }
            else
            {
                Send(call);
            }
        }
        catch (PayloadException invalid)
        {
            replyTo.Tell(new InvalidRequest(invalid.Message));
        }
    }

    private void Retry(RoutedCall call)
    {
        if (call.IsOrdered)
        {
            ResumeCommands(call.Slot);
        }
        else
        {
            Send(call);
        }
    }

    private DeadlineExceeded CreateDeadlineFailure(RoutedCall call)
    {
        var isMoving = call.Refusals > 0 || BootstrappedPartitionOf(call.Slot) is not null;
        var reason = _mapFailure ?? (isMoving ? $"slot {call.Slot} is moving" : "its partition has not been bootstrapped yet");
        return new DeadlineExceeded(RaftOutcome.NotDone, call.Refusals, reason);
    }

    private void Send(RoutedCall call)
    {
        var remaining = call.Deadline - Now;
        if (remaining <= TimeSpan.Zero)
        {
            Finish(call, CreateDeadlineFailure(call));
        }
        else if (BootstrappedPartitionOf(call.Slot) is { } partition)
        {
            // A partition that no longer exists cannot refuse. A watch has a long timeout, so it consults the map in between.
            var isRoutedAgain = call.Watch is not null && remaining > 2 * RefreshInterval;
            var timeout = isRoutedAgain ? RefreshInterval : remaining;
            Ask(partition.Id, call.Request with { Timeout = timeout }, new SlotCall(call, partition.Id, isRoutedAgain));
        }
        else
        {
            ScheduleRetry(call);
        }
    }

    private void OnSlotResponse(RoutedCall call, int partition, object response)
    {
        // A long query may outlast its partition, which can then no longer refuse it.
        if (IsRefusal(response) || (call.Request.NeedsServers && response is Unavailable))
        {
            ScheduleRetry(call with { Refusals = call.Refusals + 1 });
            return;
        }

        // A rebuild starts the remains of a partition that was reset, and a request from before the reset can reach them.
        if (response is not RaftFailure && IsSuperseded(partition, call.Slot))
        {
            var outcome = response is Applied ? RaftOutcome.Unknown : RaftOutcome.NotDone;
            var reason = $"partition {partition} responded, but the map no longer gives it any slots";
            Finish(call, new Unavailable(reason) { Outcome = outcome });
            return;
        }

        if (call.Watch is { } watch && response is ReadResult changes)
        {
            OnChanges(call, partition, watch, changes);
            return;
        }

        Finish(call, response switch
        {
            Applied applied => applied with { Result = SlotEnvelope.ResultOf(applied.Result) },
            ReadResult read => read with { Result = SlotEnvelope.ResultOf(read.Result), Source = SourceOf(read, partition) },
            _ => response,
        });
    }

    /// <summary>
    /// Handles the result of a watch poll. An empty result is held back until the slot receives a command; the watcher then
    /// polls again.
    /// </summary>
    private void OnChanges(RoutedCall call, int partition, ReadChanges watch, ReadResult result)
    {
        var response = SlotChanges.Read(SlotEnvelope.BytesOf(SlotEnvelope.ResultOf(result.Result))!.Value, codec);
        if (response is ChangesRead changes)
        {
            response = changes with { Source = SourceOf(result, partition) };
            response = call.Poll?.Check(response) ?? response;
        }

        var remaining = call.Deadline - Now;
        if (response is not ChangesRead read || read.Next != watch.From || watch.Wait <= TimeSpan.Zero
            || remaining <= TimeSpan.Zero)
        {
            Finish(call, response);
            return;
        }

        var signal = new ReadChanges(result.Revision + 1, SlotEnvelope.Wrap(call.Slot, [])) { Wait = watch.Wait };

        // Waiting for the slot's change signal only avoids busy polling. If the wait fails, the next read returns the changes
        // or the error.
        var timeout = remaining < 2 * watch.Wait ? remaining : 2 * watch.Wait;
        Ask(partition, new ClientRequest(signal, timeout), new SignalWait(call, read));
    }

    private void Finish(RoutedCall call, object response)
    {
        _pendingCount--;
        call.ReplyTo.Tell(
            call.MayBeApplied && response is RaftFailure { Outcome: RaftOutcome.NotDone } failure
                ? failure with { Outcome = RaftOutcome.Unknown }
                : response,
            Self);
    }

    // Each refused command costs a log entry, so the backoff grows with the time that the request has waited.
    private void ScheduleRetry(RoutedCall call)
    {
        _waiting.Add(call);
        if (_waiting.Count == 1)
        {
            var waited = (Now - call.StartedAt) / 2;
            var backoff = Groups.Client.MinBackoff + (waited < MaxBackoff ? waited : MaxBackoff);
            Timers.StartSingleTimer(Tick.SendWaiting, Tick.SendWaiting, backoff);
            RefreshOnce();
        }
    }

    private void RefreshOnce()
    {
        if (!_isRefreshing)
        {
            _isRefreshing = true;
            Refresh(Tick.Refresh);
        }
    }

    private void OnRefreshed(string? failure)
    {
        _isRefreshing = false;
        _mapFailure = failure;
        Timers.StartSingleTimer(Tick.Refresh, Tick.Refresh, RefreshInterval);
    }

    private sealed record MapCall(IActorRef ReplyTo);

    private sealed record SlotCall(RoutedCall Call, int Partition, bool IsRoutedAgain);

    private sealed record SignalWait(RoutedCall Call, ChangesRead Changes);
}
