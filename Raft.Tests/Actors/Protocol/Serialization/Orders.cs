using System.Text.Json;
using System.Text.Json.Serialization;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Protocol.Serialization;

/// <summary>The records of an application's first release. <c>PayloadName</c> gives all releases the same names.</summary>
internal static class Before
{
    [PayloadName("Speed")]
    internal enum Speed
    {
        Normal,
        Fast,
    }

    [Flags]
    [PayloadName("Extras")]
    internal enum Extras
    {
        None = 0,
        Wrapped = 1,
    }

    [PayloadName("Line")]
    internal sealed record Line(string Item);

    [PayloadName("Payment")]
    [JsonDerivedType(typeof(Card), "card")]
    internal abstract record Payment;

    [PayloadName("Card")]
    internal sealed record Card(string Number) : Payment;

    [PayloadName("Order")]
    internal sealed record Order(
        string Id, Line[] Lines, Dictionary<Speed, Line> Parcels, Payment? Payment, Speed Speed, Extras Extras);
}

/// <summary>The second release, which adds something to every record and enum.</summary>
internal static class After
{
    [PayloadName("Speed")]
    internal enum Speed
    {
        Normal,
        Fast,
        Overnight,
    }

    [Flags]
    [PayloadName("Extras")]
    internal enum Extras
    {
        None = 0,
        Wrapped = 1,
        Insured = 2,
    }

    [PayloadName("Line")]
    internal sealed record Line(string Item, int Count = 1);

    [PayloadName("Payment")]
    [JsonDerivedType(typeof(Card), "card")]
    internal abstract record Payment;

    [PayloadName("Card")]
    internal sealed record Card(string Number, string Holder = "nobody") : Payment;

    internal sealed class Options
    {
        public List<string> Channels { get; init; } = ["mail"];
    }

    [PayloadName("Order")]
    internal sealed record Order(
        string Id,
        Line[] Lines,
        Dictionary<Speed, Line> Parcels,
        Payment? Payment,
        Speed Speed,
        Extras Extras,
        string Address = "",
        bool? HasConsent = null,
        DateTime Due = default)
    {
        public bool IsActive { get; init; } = true;

        public Options Options { get; init; } = new();

        public ImmutableArray<int> Coupons { get; init; } = [];

        /// <summary>Returns an order that uses everything of the first release, and nothing of the second.</summary>
        public static Order Plain(string id) =>
            new(id, [new("nail")], new() { [Speed.Fast] = new("box") }, new Card("42"), Speed.Fast, Extras.Wrapped);
    }
}

/// <summary>A release that keeps only the ID of the first release's orders, on purpose.</summary>
[PayloadName("Order")]
[RemovedProperty("Lines")]
[RemovedProperty("Parcels")]
[RemovedProperty("Payment")]
[RemovedProperty("Speed")]
[RemovedProperty("Extras")]
internal sealed record BareOrder(string Id);

internal sealed record OrderState<TOrder>(List<TOrder> Orders);

internal sealed record CountedState(List<Before.Order> Orders, int Counted);

/// <summary>Stores all orders. Any query returns them as JSON.</summary>
internal sealed class Orders<TOrder> : IStateMachine
{
    private OrderState<TOrder> _state = new([]);

    public object? Apply(in Command command)
    {
        _state.Orders.Add((TOrder)command.Value!);
        return null;
    }

    public object? Query(object query) => JsonSerializer.Serialize(_state.Orders);

    public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(_state);

    public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<OrderState<TOrder>>(state => _state = state);
}

/// <summary>A release with the first one's commands, whose state gains a counter. Any query returns the counter.</summary>
internal sealed class CountingOrders : IStateMachine
{
    private CountedState _state = new([], 0);

    public object? Apply(in Command command)
    {
        _state = new([.. _state.Orders, (Before.Order)command.Value!], _state.Counted + 1);
        return null;
    }

    public object? Query(object query) => _state.Counted;

    public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(_state);

    public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<CountedState>(state => _state = state);
}
