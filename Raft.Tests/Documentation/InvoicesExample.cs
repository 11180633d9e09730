using Akka.Cluster.Hosting;
using Akka.Cluster.Sharding;
using Akka.Hosting;
using Akka.Remote.Hosting;
using Medallion.Threading;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Raft.Hosting;
using Raft.Locks;

namespace Raft.Tests.Documentation;

/// <summary>The example from docs/guide/locks.md. <c>ReadmeTests</c> checks that it matches the page, and runs it.</summary>
public static class InvoicesExample
{
    public static IHost Build(string hocon)
    {
        var builder = new HostApplicationBuilder();
        builder.Services.AddRaft(raft => raft.AddHocon(hocon));

        // docs/guide/locks.md: start
        builder.Services.AddRaft(raft => raft.AddLocks());

        // docs/guide/locks.md: package
        builder.Services.AddSingleton<IDistributedLockProvider, RaftLockProvider>();

        // docs/guide/locks.md: end
        return builder.Build();
    }

    // docs/guide/locks.md: lock
    public static async Task<bool> TryWriteInvoicesAsync(CoordinationClient coordination, IInvoices invoices)
    {
        await using var held = await coordination.AcquireAsync("invoices", waitUpTo: TimeSpan.FromSeconds(10));
        if (held is null)
        {
            return false; // Another process holds the lock.
        }

        // The fencing token protects the write if this process pauses here and another one acquires the lock.
        await invoices.WriteAsync(held.Token, held.Lost);
        return true;
    }

    // docs/guide/locks.md: leader
    public static async Task LeadAsync(CoordinationClient coordination, string address, Func<CancellationToken, Task> work)
    {
        await using var elected = await coordination.AcquireAsync("leader", Timeout.InfiniteTimeSpan);
        await elected!.ProclaimAsync(address);
        await work(elected.Lost);
    }

    // docs/guide/locks.md: end
    public static void AddCluster(IServiceCollection services, string ownHost)
    {
        // docs/guide/akka-leases.md: cluster
        string[] hosts = ["10.0.0.1", "10.0.0.2", "10.0.0.3"];
        var lease = new RaftLeaseOption();
        services.AddRaft(raft => raft.AddLocks().AddAkkaLease(lease).AddSplitBrainResolver());
        services.AddAkka("app", akka => akka
            .WithRemoting(ownHost, 4054)
            .WithClustering(new ClusterOptions { SeedNodes = [.. hosts.Select(host => $"akka.tcp://app@{host}:4054")] })
            .WithSingleton<Scheduler>(
                "scheduler",
                (_, _, _) => Props.Create<Scheduler>(),
                new ClusterSingletonOptions { LeaseImplementation = lease })
            .WithShardRegion<Account>(
                "accounts",
                _ => Props.Create<Account>(),
                new AccountMessages(),
                new ShardOptions { LeaseImplementation = lease }));

        // docs/guide/akka-leases.md: end
    }

    public interface IInvoices
    {
        Task WriteAsync(long token, CancellationToken lost);
    }

    public sealed class Scheduler : UntypedActor
    {
        protected override void OnReceive(object message) => Unhandled(message);
    }

    public sealed class Account : UntypedActor
    {
        protected override void OnReceive(object message) => Unhandled(message);
    }

    public sealed class AccountMessages() : HashCodeMessageExtractor(16)
    {
        public override string? EntityId(object message) => message as string;
    }
}
