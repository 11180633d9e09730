using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Raft.Hosting;

namespace Raft.Tests.AkkaCluster.Leases;

/// <summary>Tests which lease <c>ShardedDaemonProcess</c> gets, which ignores that of sharding.</summary>
public sealed class DaemonLeaseTests
{
    private const string Daemons = "akka.cluster.sharded-daemon-process.sharding.use-lease";

    [Theory]
    [InlineData(true, "akka {}", "akka.coordination.lease.raft")]
    [InlineData(true, "akka.cluster.sharding.use-lease = other", "")]
    [InlineData(true, $"{Daemons} = other", "other")]
    [InlineData(false, "akka {}", "")]
    public void Daemons_get_the_applications_lease_unless_its_HOCON_names_another(bool hasLease, string hocon, string expected)
    {
        var raft = new RaftBuilder(services: null).AddLocks().AddSplitBrainResolver();
        var akka = new AkkaConfigurationBuilder(new ServiceCollection(), "shop").AddHocon(hocon, HoconAddMode.Prepend);

        (hasLease ? raft.AddAkkaLease() : raft).Features
            .ForEach(feature => feature.Configure(akka, Akka.Configuration.Config.Empty));

        Assert.Equal(expected, akka.Configuration.Value.GetString(Daemons, string.Empty));
    }
}
