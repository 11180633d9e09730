using System.Globalization;
using System.Text;
using Akka.Actor.Setup;
using Akka.Hosting;
using Akka.Hosting.Coordination;
using Raft.Hosting;

namespace Raft.Locks;

/// <summary>
/// The options of an Akka lease that is stored in a Raft group. Use it as the <c>LeaseImplementation</c> of
/// Akka.Cluster.Hosting's singletons, sharding and split brain resolver, and also pass it to
/// <see cref="LeaseExtensions.AddAkkaLease"/>, which adds its configuration.
/// </summary>
/// <param name="name">
/// The name that distinguishes this set of options, <c>raft</c> by default. Its HOCON section is
/// <c>akka.coordination.lease.{name}</c>.
/// </param>
public sealed class RaftLeaseOption(string name = "raft") : LeaseOptionBase
{
    /// <inheritdoc />
    public override string ConfigPath => $"akka.coordination.lease.{name}";

    /// <inheritdoc />
    public override Type Class => typeof(RaftLease);

    /// <summary>
    /// How long a lease stays held after its holder dies (<c>heartbeat-timeout</c>). The default is 15 seconds.
    /// </summary>
    public TimeSpan TimeToLive { get; set; } = TimeSpan.FromSeconds(15);

    /// <summary>
    /// How often a process renews all of its leases (<c>heartbeat-interval</c>). It must be less than half of
    /// <see cref="TimeToLive"/>. The default is 5 seconds.
    /// </summary>
    public TimeSpan RenewalInterval { get; set; } = TimeSpan.FromSeconds(5);

    /// <summary>
    /// The timeout for acquiring or releasing a lease, including a leader election if one is needed
    /// (<c>lease-operation-timeout</c>). The default is 10 seconds.
    /// </summary>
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
