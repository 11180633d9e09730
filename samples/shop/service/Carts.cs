using Akka.Actor;

namespace Shop;

public static class Carts
{
    private const int Attempts = 10;

    /// <summary>
    /// Asks a cart until it responds. Akka drops the messages of a shard that is moving, such as a cart's pending response.
    /// An order's idempotency key makes each further attempt safe.
    /// </summary>
    public static async Task<IResult> AskAsync(IActorRef carts, CartRequest request)
    {
        var reason = string.Empty;
        for (var attempt = 0; attempt < Attempts; attempt++)
        {
            try
            {
                switch (await carts.Ask(request, TimeSpan.FromSeconds(2)))
                {
                    case BuyFailed { IsPermanent: true } refused:
                        return Results.Problem(refused.Reason, statusCode: StatusCodes.Status422UnprocessableEntity);
                    case BuyFailed failed:
                        reason = failed.Reason;
                        break;
                    case var response:
                        return Results.Ok(response);
                }
            }
            catch (AskTimeoutException)
            {
                reason = "the cart did not respond";
            }
        }

        return Results.Problem($"{reason}; repeat the request", statusCode: StatusCodes.Status503ServiceUnavailable);
    }
}
