using System.Globalization;
using System.Text;
using Akka.Actor.Setup;
using Akka.Hosting;
using Akka.Hosting.Coordination;

namespace Raft.Cluster.Leases;

/// <summary>
/// A lease kept by a Raft group, for <c>LeaseImplementation</c> of Akka.Cluster.Hosting's singletons, shards and split brain
/// resolver. Give it to <see cref="LeaseExtensions.AddAkkaLease"/> too, which adds its settings.
/// </summary>
/// <param name="name">Tells several sets of settings apart; the HOCON is at <c>akka.coordination.lease.{name}</c>.</param>
public sealed class RaftLeaseOption(string name = "raft") : LeaseOptionBase
{
    /// <inheritdoc />
    public override string ConfigPath => $"akka.coordination.lease.{name}";

    /// <inheritdoc />
    public override Type Class => typeof(RaftLease);

    /// <summary><c>heartbeat-timeout</c>: when others get what a dead process held.</summary>
    public TimeSpan TimeToLive { get; set; } = TimeSpan.FromSeconds(15);

    /// <summary><c>heartbeat-interval</c>: how often a process renews its leases, all at once; below half of
    /// <see cref="TimeToLive"/>.</summary>
    public TimeSpan RenewalInterval { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary><c>lease-operation-timeout</c>: how long the group may take to answer, with an election if it has no
    /// leader.</summary>
    public TimeSpan OperationTimeout { get; set; } = TimeSpan.FromSeconds(10);

    /// <inheritdoc />
    public override void Apply(AkkaConfigurationBuilder builder, Setup? setup = null) =>
        builder.AddHocon(ToHocon(), HoconAddMode.Prepend);

    private string ToHocon()
    {
        var text = new StringBuilder(ConfigPath).Append(" {\n");
        text.Append("lease-class = \"").Append(typeof(RaftLease).FullName).Append(", ")
            .Append(typeof(RaftLease).Assembly.GetName().Name).Append("\"\n");
        Add("heartbeat-timeout", TimeToLive);
        Add("heartbeat-interval", RenewalInterval);
        Add("lease-operation-timeout", OperationTimeout);
        return text.Append('}').ToString();

        void Add(string setting, TimeSpan value) => text
            .Append(setting).Append(" = ").Append(value.TotalMilliseconds.ToString(CultureInfo.InvariantCulture)).Append("ms\n");
    }
}
