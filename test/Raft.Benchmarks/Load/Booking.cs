namespace Raft.Benchmarks.Load;

/// <summary>A typical application command: a record with a few properties and some nested records.</summary>
internal sealed record Booking(Guid Id, string Account, DateTime At, decimal Amount, string? Note, Position[] Positions)
    : IRaftCommand
{
    public static Booking Sample { get; } = new(
        new Guid("6ac21a4c-4f4b-4ba1-9a71-3a7d2bd0d0a5"),
        "DE02120300000000202051",
        new DateTime(2026, 12, 22, 9, 0, 0, DateTimeKind.Utc),
        19.85m,
        null,
        [new Position("nail", 200, 0.05m), new Position("hammer", 1, 9.85m)]);

    public static string TypedSettings => TypedSettingsFor("json");

    public static string TypedSettingsFor(string format) => $"{SettingsFor(format)}\nbenchmark.state-machine = typed";

    /// <summary>Returns the settings with which a server's clients send bookings in an object format.</summary>
    public static string SettingsFor(string format) => $"""
        raft.types = ["{typeof(Booking)}, Raft.Benchmarks", "{typeof(Position)}, Raft.Benchmarks"]
        raft.object-formats = [{format}]
        benchmark.commands = objects
        """;
}

/// <summary>A line item of a booking.</summary>
internal sealed record Position(string Item, int Count, decimal Price);

/// <summary>A typed state machine that counts bookings.</summary>
internal sealed class BookingCounter : TypedStateMachine<long>
{
    public BookingCounter() => Command<Booking>(_ => State++);
}
