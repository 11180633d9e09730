using Raft.Actors.Protocol.Serialization;
using Raft.Actors.StateMachine.Outbox;
using Raft.Actors.StateMachine.Typed;
using Raft.TestKit.Servers;

namespace Raft.TestKit.Groups;

/// <summary>Stands in for an application's outbox handlers: it confirms every message, and keeps it for the test.</summary>
internal sealed class RecordedOutbox
{
    private readonly List<OutboxDelivery> _deliveries = [];

    public OutboxTarget Target => new("test", (delivery, _) =>
    {
        _deliveries.Add(delivery);
        return Task.CompletedTask;
    });

    /// <summary>Returns whether a leader has applied its whole log, and has nothing left to deliver.</summary>
    public static bool IsEmptyOn(SimulatedServer leader) => leader.Observe() is { } node && node.LastApplied == node.Log.LastIndex
        && ITransactionRouter.Of(leader.StateMachine)?.Targets.Any(static one => one.Machine.Rows.Outbox.Count > 0) != true;

    /// <summary>Returns the deliveries of one type in their order, including repeats.</summary>
    public List<OutboxMessage<T>> OfType<T>()
    {
        var messages = new List<OutboxMessage<T>>();
        foreach (var delivery in _deliveries)
        {
            if (TryDecode<T>(delivery.Payload) is T body)
            {
                messages.Add(new OutboxMessage<T>(delivery.Id, body, delivery.Attempt));
            }
        }

        return messages;
    }

    private static object? TryDecode<T>(EncodedPayload payload)
    {
        try
        {
            return TypedPayloads.AsDeclared(TypedPayloads.Decode<T>(payload), typeof(T));
        }
        catch (PayloadException)
        {
            // The message was read back when it was sent, so it has another type.
            return null;
        }
    }
}
