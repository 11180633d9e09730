using Samples.Billing.Drill;

using var servers = new Servers();
AppDomain.CurrentDomain.UnhandledException += (_, _) => servers.Dispose();
await servers.StartAllAsync(release: 1);
var customers = await Customers.StartAsync(servers);

var invalid = await customers.OrderAsync(quantity: 0);
Require(invalid is not null && await customers.OrderAsync(quantity: 1) is { Total: 119 }, "release 1 takes any order, at 19%");
await StepAsync("Killing the leader", servers.KillLeaderAsync);

await StepAsync("Deploying another tax rate, and a validation", () => servers.DeployAsync(release: 2));
Require(await customers.OrderAsync(quantity: 0) is null, "release 2 validates");
Require(await customers.OrderAsync(quantity: 1) is { Total: 121 }, "release 2 charges 21%");

await StepAsync("Deploying a new property", () => servers.DeployAsync(release: 3));
var dated = await customers.OrderAsync(quantity: 1);
Require(dated is { Due: not null }, "release 3 sets a due date");
await StepAsync("Rolling it back", () => servers.DeployAsync(release: 2));
Require(await customers.VoidAsync(dated!.Number), "release 2 changes an invoice of release 3");

var backedUp = customers.Acknowledged;
await StepAsync("Backing up", () => servers.ControlAsync("backup", "create", servers.BackupFile));
await StepAsync("Deploying a migration", () => servers.DeployAsync(release: 4));
await servers.AwaitLogAsync("raised the group's command version to 1");
await StepAsync("Killing the leader", servers.KillLeaderAsync);

Console.WriteLine("Restoring the backup from before the migration.");
var restoreTime = await servers.RepeatTimeoutsAsync(async () =>
{
    await servers.ControlAsync("backup", "restore", servers.BackupFile, "--yes");
    customers.ExpectOnly(backedUp);
    await customers.AwaitProgressAsync();
});
Console.WriteLine($"Restored {backedUp.Count} invoices, and served orders again, in {restoreTime.TotalSeconds:0.0} s.");
await StepAsync("Killing the leader", servers.KillLeaderAsync);
Console.WriteLine(await customers.StopAsync());

async Task StepAsync(string title, Func<Task> step)
{
    Console.WriteLine($"{title}.");
    await step();
    await customers.AwaitProgressAsync();
    await customers.VerifyAsync(hasDueDates: servers.Release >= 3);
}

static void Require(bool holds, string claim)
{
    if (!holds)
    {
        throw new InvalidOperationException($"Expected that {claim}.");
    }
}
