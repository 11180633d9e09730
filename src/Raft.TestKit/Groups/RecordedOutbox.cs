using Raft.Actors.Protocol.Payloads;
using Raft.Tables.Outbox;
using Raft.TestKit.Servers;

namespace Raft.TestKit.Groups;

/// <summary>Passes messages to the application's outbox handlers, and keeps the delivered ones for the test.</summary>
internal sealed class RecordedOutbox(TestRunner runner)
{
    private const string Group = "test";

    private readonly List<OutboxDelivery> _deliveries = [];

    /// <summary>The application's handlers; null to confirm every message.</summary>
    public OutboxHandlers? Handlers { get; set; }

    // The servers start before a test group's initializer has set the handlers.
    public OutboxTarget Target =>
        new(Group, DeliverAsync) { FindRoute = payload => Handlers?.ForGroup(Group).FindRoute(payload) };

    /// <summary>Returns whether a leader has applied its whole log, and each message is parked or waits behind one.</summary>
    public static bool IsSettledOn(SimulatedServer leader) =>
        leader.Observe() is { } node && node.LastApplied == node.Log.LastIndex
        && (TypedStateMachine.Unwrap(leader.StateMachine)?.Rows.Outbox.Heads ?? [])
            .All(static message => message.Record.IsParked);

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

    private async Task DeliverAsync(OutboxDelivery delivery, CancellationToken cancellationToken)
    {
        if (Handlers is not null)
        {
            await runner.CallAsync(Handlers.ForGroup(Group), delivery, cancellationToken).ConfigureAwait(false);
        }

        _deliveries.Add(delivery);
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
