using Akka.Actor;
using Akka.Configuration;
using Raft;
using Raft.Hosting;
using Raft.Messages;
using Samples.Ledger;

var common = ConfigurationFactory.ParseString(File.ReadAllText(Path.Combine(AppContext.BaseDirectory, "ledger.conf")));
return args switch
{
    [("1" or "2" or "3") and var server] => await ServeAsync(server),
    ["client", var seconds] when int.TryParse(seconds, out var time) =>
        await Customers.RunAsync(common, TimeSpan.FromSeconds(time)),
    _ => Explain(),
};

async Task<int> ServeAsync(string server)
{
    var config = ConfigurationFactory
        .ParseString($$"""
            raft { server-id = {{server}}, storage.directory = data/{{server}} }
            akka.remote.dot-netty.tcp.port = 407{{server}}
            """)
        .WithFallback(common);

    var builder = WebApplication.CreateBuilder();
    builder.WebHost.UseUrls($"http://127.0.0.1:507{server}");
    builder.Logging.SetMinimumLevel(LogLevel.Warning);
    builder.Services.AddRaft(raft => raft.AddHocon(config).AddGroup("ledger", () => new Book()));

    var app = builder.Build();
    app.MapPost("/deposits", (Deposit deposit, IRaftGroup<object, Receipt> book) => BookAsync(book, deposit));
    app.MapPost("/transfers", (Transfer transfer, IRaftGroup<object, Receipt> book) => BookAsync(book, transfer));
    app.MapGet("/accounts/{name}", (string name, IRaftGroup<object, Receipt> book) => book.ReadAsync<long>(new BalanceOf(name)));
    app.MapGet("/total", (IRaftGroup<object, Receipt> book) => book.ReadAsync<long>(new Total()));
    app.MapGet("/leader", async (RaftClient client) =>
        (await client.RequestAsync<LeaderInfo>(new GetLeader())).LeaderId.Value);
    await app.RunAsync();
    return 0;
}

// 200: booked. 409: refused; a retry gets the same reason. 503: definitely not booked. 504: outcome unknown; retry with the
// same ID, and the command is booked once.
static async Task<IResult> BookAsync(IRaftGroup<object, Receipt> book, object command)
{
    try
    {
        var receipt = await book.ApplyAsync(command);
        return receipt.Refusal is null ? Results.Ok(receipt) : Results.Conflict(receipt);
    }
    catch (RaftRequestException failure)
    {
        return Results.Text(failure.Message, statusCode: failure.Outcome == Outcome.NotDone ? 503 : 504);
    }
}

static int Explain()
{
    Console.Error.WriteLine("ledger 1|2|3: runs this server. ledger client SECONDS: customers that pay one another.");
    return 2;
}
