using Akka.Actor;
using Ledger;
using Raft;

// Three servers keep a ledger. Each has its own actor system, TCP port and SQLite database.
var directory = Directory.CreateTempSubdirectory("ledger").FullName;
var addresses = Server.ChooseAddresses();

Console.WriteLine("Starting three servers.");
var servers = StartServers();
try
{
    await SendAsync(servers[0], new Deposit("ann", 100));
    await SendAsync(servers[1], new Transfer("ann", "bob", 30));

    var leader = await Server.FindLeaderAsync(servers);
    Console.WriteLine($"Stopping the leader, {leader.Id}.");
    await leader.StopAsync();
    servers.Remove(leader);
    await SendAsync(servers[0], new Transfer("ann", "bob", 500));
    await SendAsync(servers[1], new Transfer("ann", "bob", 5));

    Console.WriteLine("Stopping the others, and starting all three from their databases.");
    await StopServersAsync();
    servers = StartServers();
    var ann = await SendAsync(servers[0], new GetBalance("ann"));
    var bob = await SendAsync(servers[1], new GetBalance("bob"));
    if (ann is not 65m || bob is not 35m)
    {
        Console.WriteLine("The commands above should have left Ann with 65, and Bob with 35.");
        return 1;
    }

    return 0;
}
finally
{
    await StopServersAsync();
    Directory.Delete(directory, recursive: true);
}

List<Server> StartServers() => [.. addresses.Keys.Select(id => new Server(id, addresses, directory))];

Task StopServersAsync() => Task.WhenAll(servers.Select(server => server.StopAsync()));

// The teller always responds, because its client reports a timeout as a failure.
static async Task<object> SendAsync(Server server, object request)
{
    var response = await server.Teller.Ask(request);
    var text = response is RaftFailure failure ? $"failed ({failure.Outcome}): {failure.Message}" : response;
    Console.WriteLine($"  {server.Id}: {request} -> {text}");
    return response;
}
