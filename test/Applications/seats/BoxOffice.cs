using Raft;

namespace Seats;

public sealed record Hold(int Seat, string Customer) : IRaftCommand<HoldResult>;

public sealed record Buy(int Seat, long Token) : IRaftCommand<bool>;

public sealed record Expire(int Seat) : IRaftCommand;

public sealed record GetBookings : IRaftQuery<IReadOnlyDictionary<int, Booking>>;

public abstract record HoldResult;

public sealed record Held(long Token) : HoldResult;

public sealed record Refused(string Reason) : HoldResult;

public sealed record Booking(string Customer, long Token, bool IsSold);

public sealed record Ticket(int Seat, string Customer);

public sealed class Hall
{
    public Table<int, Booking> Bookings { get; } = new();
}

/// <summary>
/// Sells each seat once. A customer holds a seat, and has five minutes to buy it; the ticket then comes by mail.
/// </summary>
public sealed class BoxOffice : TypedStateMachine<Hall>
{
    private const int SeatCount = 10_000;

    public BoxOffice()
    {
        Command<Hold, HoldResult>((hold, context) =>
        {
            if (hold.Seat is < 1 or > SeatCount || State.Bookings.ContainsKey(hold.Seat))
            {
                return new Refused("that seat is not free");
            }

            State.Bookings.Add(hold.Seat, new Booking(hold.Customer, context.TransactionNumber, IsSold: false));
            context.Schedule($"hold/{hold.Seat}", TimeSpan.FromMinutes(5), new Expire(hold.Seat));
            return new Held(context.TransactionNumber);
        });

        // Buying again with the same token changes nothing, so a customer who got no response can safely retry.
        Command<Buy, bool>((buy, context) =>
        {
            if (!State.Bookings.TryGetValue(buy.Seat, out var booking) || booking.Token != buy.Token)
            {
                return false;
            }

            if (context.Cancel($"hold/{buy.Seat}"))
            {
                State.Bookings[buy.Seat] = booking with { IsSold = true };
                context.Send(new Ticket(buy.Seat, booking.Customer), orderingKey: booking.Customer);
            }

            return true;
        });

        Command<Expire>(expire => State.Bookings.Remove(expire.Seat));
        Query<GetBookings, IReadOnlyDictionary<int, Booking>>(_ => State.Bookings.ToDictionary());
    }
}
