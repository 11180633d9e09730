using Akka.Actor;
using Akka.Configuration;
using Raft;

namespace Samples.Ledger;

/// <summary>
/// A client process outside the group. Its customers pay one another as fast as receipts arrive. At the end, it compares the
/// ledger's balances with the receipts.
/// </summary>
public static class Customers
{
    private const long Start = 10_000;

    public static async Task<int> RunAsync(Config common, TimeSpan time)
    {
        using var system = ActorSystem.Create("customers", common.WithFallback(RaftRemoting.Defaults));
        var servers = common.GetConfig("raft").GetValue("servers").GetArray()
            .Select(server => server.GetObject().GetKey("address").GetString());
        var client = RaftClient.Start(system, new RaftClientSettings { Group = "ledger", Contacts = [.. servers] });
        var book = new RaftGroup<object, Receipt>(client);

        // Unique account names let you run the client again against the same ledger.
        var run = Guid.NewGuid().ToString("N")[..8];
        string[] names = [.. new[] { "ann", "bob", "cat", "dan" }.Select(name => $"{name}-{run}")];
        foreach (var name in names)
        {
            await UntilKnown(book, new Deposit($"{name}-first", name, Start));
        }

        // Each customer pays the next one a cent at a time, so the final balances follow from the payment counts.
        var end = DateTime.UtcNow + time;
        var paid = await Task.WhenAll(names.Select(async (name, index) =>
        {
            var next = names[(index + 1) % names.Length];
            var count = 0;
            while (DateTime.UtcNow < end)
            {
                await UntilKnown(book, new Transfer($"{name}-{count}", name, next, 1));
                count++;
            }

            return count;
        }));

        var isRight = true;
        for (var index = 0; index < names.Length; index++)
        {
            var expected = Start - paid[index] + paid[(index + names.Length - 1) % names.Length];
            var balance = await book.ReadAsync<long>(new BalanceOf(names[index]), timeout: TimeSpan.FromMinutes(1));
            Console.WriteLine($"{names[index]} paid {paid[index]} times and has {balance} cents; its receipts say {expected}");
            isRight &= balance == expected;
        }

        return isRight ? 0 : 1;
    }

    /// <summary>Retries a command until its receipt arrives. The command's ID ensures that it is booked only once.</summary>
    private static async Task UntilKnown(RaftGroup<object, Receipt> book, object command)
    {
        while (true)
        {
            try
            {
                var receipt = await book.ApplyAsync(command);
                if (receipt.Refusal is { } refusal)
                {
                    throw new InvalidOperationException($"{command}: {refusal}");
                }

                return;
            }
            catch (RaftRequestException failure) when (!failure.IsPermanent)
            {
                Console.WriteLine($"{command} is sent again: {failure.Message}");
            }
        }
    }
}
