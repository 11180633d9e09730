using ShardedBank;

// docker-compose.yml gives each branch its own host.
var hosts = (Environment.GetEnvironmentVariable("BANK_HOSTS") ?? "127.0.0.1,127.0.0.1,127.0.0.1").Split(',');
Branch[] branches =
    [.. hosts.Select((host, index) => new Branch($"{index + 1}", host, 4111 + index, 4121 + index, 5111 + index))];

if (args is [var id, .. var command] && branches.FirstOrDefault(candidate => candidate.Id == id) is { } branch)
{
    if (command is not [])
    {
        return await new Maintenance(branch, branches).RunAsync(command);
    }

    await branch.Build(branches).RunAsync();
    return Environment.ExitCode;
}

if (args is not ["customers", var text] || !int.TryParse(text, out var seconds))
{
    Console.Error.WriteLine("bank 1|2|3: runs this branch. bank customers SECONDS: customers that pay one another.");
    Console.Error.WriteLine(Maintenance.Usage);
    return 2;
}

using var giveUp = new CancellationTokenSource(TimeSpan.FromSeconds(seconds + 240));
using var customers = new Customers(branches, accounts: 100, giveUp.Token);
await customers.OpenAsync();
Console.WriteLine("100 accounts are open.");
using var stop = new CancellationTokenSource(TimeSpan.FromSeconds(seconds));
await customers.PayAsync(stop.Token);
var (sum, wrong) = await customers.CheckAsync();
Array.ForEach(wrong, Console.WriteLine);
Console.WriteLine($"{customers.Booked} transfers. The bank has {sum}, and {wrong.Length} accounts differ from their receipts.");
return wrong.Length == 0 ? 0 : 1;
