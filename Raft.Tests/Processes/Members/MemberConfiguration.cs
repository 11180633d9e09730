namespace Raft.Tests.Processes.Members;

/// <summary>The configuration of a <see cref="ClusterMember"/>.</summary>
internal sealed record MemberConfiguration
{
    /// <summary>
    /// The time for which the split brain resolver keeps its lease after downing a member, in whole seconds.
    /// </summary>
    public static readonly TimeSpan ReleaseAfter = TimeSpan.FromSeconds(10);

    /// <summary>The member's one-based number.</summary>
    public required int Number { get; init; }

    /// <summary>The number of members.</summary>
    public required int Size { get; init; }

    /// <summary>Returns the address of a member's Raft server, as <c>host:port</c>.</summary>
    public required Func<int, string> Server { get; init; }

    /// <summary>Returns a member's Akka.Cluster address, as <c>host:port</c>.</summary>
    public required Func<int, string> App { get; init; }

    /// <summary>Whether this member forms the cluster. Only one member may do so, and only once.</summary>
    public bool FormsCluster { get; init; }

    /// <summary>
    /// Whether the member runs a singleton and shards that write their fencing tokens. See <see cref="LeaseWorkload"/>.
    /// </summary>
    public bool RunsWorkload { get; init; }

    /// <summary>
    /// The time for which Akka.Cluster waits for unreachable members before it downs them, in whole seconds.
    /// </summary>
    public TimeSpan StableAfter { get; init; } = TimeSpan.FromSeconds(4);

    public override string ToString() => $$"""
        raft {
          group = locks
          server-id = n{{Number}}
          servers = [{{Each(Numbers(), of => $"{{ id = n{of}, address = \"akka.tcp://raft@{Server(of)}\" }}")}}]
          storage.directory = "./data"
          tls.insecure = on
          auto-init = on
        }
        akka.remote.dot-netty.tcp { {{EndpointHocon(Server(Number))}} }
        member {
          begins = {{(FormsCluster ? "on" : "off")}}
          works = {{(RunsWorkload ? "on" : "off")}}
          own = ["akka.tcp://app@{{App(Number)}}"]
          others = [{{Each(Numbers().Where(of => of != Number), of => $"\"akka.tcp://app@{App(of)}\"")}}]
          app.akka {
            loglevel = WARNING
            remote.dot-netty.tcp { {{EndpointHocon(App(Number))}} }
            cluster {
              split-brain-resolver {
                stable-after = {{StableAfter.TotalSeconds}}s
                down-all-when-unstable = 30s
                lease-majority.release-after = {{ReleaseAfter.TotalSeconds}}s
              }
              singleton { use-lease = "akka.coordination.lease.raft", lease-retry-interval = 500ms }
              sharding { use-lease = "akka.coordination.lease.raft", lease-retry-interval = 500ms }
            }
          }
        }
        """;

    private static string Each(IEnumerable<int> numbers, Func<int, string> text) => string.Join(", ", numbers.Select(text));

    private static string EndpointHocon(string address) =>
        $"hostname = \"{address[..address.IndexOf(':', StringComparison.Ordinal)]}\", "
        + $"port = {address[(address.IndexOf(':', StringComparison.Ordinal) + 1)..]}";

    private IEnumerable<int> Numbers() => Enumerable.Range(1, Size);
}
