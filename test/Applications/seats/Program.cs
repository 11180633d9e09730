using System.Runtime.CompilerServices;
using Raft;
using Raft.Hosting;
using Seats;

var builder = WebApplication.CreateBuilder(args);
builder.Services.AddRaft(raft => raft.AddGroup<BoxOffice>("seats").AddOutboxHandler<Ticket, Mailer>());

var app = builder.Build();
app.MapRaft();

app.MapPost("/seats/{seat:int}/hold", async (int seat, string customer, IRaftGroup seats) =>
    await seats.ApplyAsync(new Hold(seat, customer)) is Held held ? Results.Ok(held.Token) : Results.Conflict());
app.MapPost("/seats/{seat:int}/buy", async (int seat, long token, IRaftGroup seats) =>
    await seats.ApplyAsync(new Buy(seat, token)) ? Results.Ok() : Results.Conflict());
app.MapGet("/seats", (IRaftGroup seats) => seats.ReadAsync(new GetBookings()));
app.MapGet("/seats/live", (IRaftGroup seats, CancellationToken closed) => TypedResults.ServerSentEvents(Follow(seats, closed)));
app.Run();

// Yields every booking, and then each change. If the watch cannot continue, the stream ends, and the browser starts anew.
static async IAsyncEnumerable<SeatChange> Follow(IRaftGroup seats, [EnumeratorCancellation] CancellationToken closed)
{
    var (bookings, revision) = await seats.ReadWithRevisionAsync(new GetBookings(), cancellationToken: closed);
    foreach (var (seat, booking) in bookings)
    {
        yield return new SeatChange(seat, booking);
    }

    await foreach (var change in seats.WatchAsync<int, Booking>(nameof(Hall.Bookings), after: revision, closed))
    {
        yield return new SeatChange(change.Key, change.Value);
    }
}

internal sealed record SeatChange(int Seat, Booking? Booking);
