using Microsoft.Extensions.Diagnostics.HealthChecks;
using Raft.Hosting;
using Raft.Hosting.Health;
using Raft.Tests.Host.Http;

namespace Raft.Tests.Hosting.Health;

/// <summary>Tests the readiness check of a first rollout while the server's status changes.</summary>
public sealed class ReadinessCheckTests
{
    private static readonly RaftStatus Serving = HttpApiFixture.Status;
    private static readonly RaftStatus Electing = Serving with { LeaderId = default, LeaderAddress = null };
    private static readonly RaftStatus Empty =
        Electing with { Term = 0, LastLogIndex = 0, LastApplied = 0, Configuration = Configuration.Empty };

    private static readonly (RaftStatus Status, HealthStatus Result)[] Stages =
    [
        (Empty with { Role = RaftRole.Recovering }, HealthStatus.Unhealthy),
        (Empty, HealthStatus.Degraded),
        (Electing, HealthStatus.Unhealthy),
        (Serving, HealthStatus.Healthy),
    ];

    [Fact]
    public async Task Result_describes_one_status_even_if_the_next_one_differs()
    {
        await using var runtime = RaftRuntime.Start(static raft => raft.AddGroup<Shelf>("shelf").UseTemporaryServer());
        ProcessHealth.Of(runtime.ActorSystem).IsReadyBeforeBootstrap = true;

        var pairs = Stages.SelectMany(static first => Stages.Select(later => (first, later)));
        foreach (var (number, (first, later)) in pairs.Index())
        {
            var group = $"scripted{number}";
            var node = Props.Create(() => new ScriptedNode(first.Status, later.Status));
            runtime.ActorSystem.ActorOf(node, ServerPath.NameOf(group));
            var check = RaftHealthCheck.AllOf(new RaftBuilder(services: null).AddGroup<Shelf>(group))
                .Single(check => check.Name == $"raft-{group}-ready");

            var result = await check.RunAsync(runtime, default);

            Assert.Equal((number, first.Result), (number, result.Status));
        }
    }

    private sealed class ScriptedNode(RaftStatus first, RaftStatus later) : UntypedActor
    {
        private bool _hasResponded;

        protected override void OnReceive(object message)
        {
            Sender.Tell(_hasResponded ? later : first);
            _hasResponded = true;
        }
    }
}
