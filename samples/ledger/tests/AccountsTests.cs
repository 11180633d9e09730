using Raft;
using Xunit;

namespace Ledger.Tests;

/// <summary>Tests the state machine alone. It is an ordinary class, and needs no server.</summary>
public sealed class AccountsTests
{
    [Fact]
    public void Snapshot_restores_the_balances()
    {
        Accounts original = new(), restored = new();
        original.Apply(new Command { Value = new Deposit("ann", 7) });
        using var snapshot = original.TakeSnapshot();
        original.Apply(new Command { Value = new Deposit("ann", 1) });

        using var restore = restored.BeginRestore();
        foreach (var block in snapshot.Blocks())
        {
            restore.Add(block);
        }

        restore.Check();
        restore.Complete();

        Assert.Equal(7m, restored.Query(new GetBalance("ann")));
    }
}
