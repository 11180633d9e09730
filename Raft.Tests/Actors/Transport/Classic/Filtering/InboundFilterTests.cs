namespace Raft.Tests.Actors.Transport.Classic.Filtering;

/// <summary>Tests how the inbound filter handles hostile messages sent over real Akka.Remote.</summary>
public sealed class InboundFilterTests : InboundFilterTestBase
{
    private static readonly string MarkerName = $"{typeof(Marker).FullName}, {typeof(Marker).Assembly.GetName().Name}";

    /// <summary>The names of the attacks.</summary>
    public static TheoryData<string> AttackNames => [.. Attacks.Keys];

    private static Dictionary<string, Action<InboundFilterTests>> Attacks { get; } = new()
    {
        ["arbitrary type to a nonexistent actor"] = static test => test.To("/user/nobody").Tell(Forgery.Json(MarkerName)),
        ["arbitrary type to the supervisor"] = static test => test.To("/user/raft-g").Tell(Forgery.Json(MarkerName)),
        ["arbitrary type to a selection"] = static test => test.Selected("/user/raft-g").Tell(Forgery.Json(MarkerName)),
        ["arbitrary type in an Identify"] = static test =>
            test.To("/user/raft-g").Tell(new Forgery(16, "ID", Forgery.Json(MarkerName).AsField())),
        ["internal node message as JSON"] = static test =>
            test.To("/user/raft-g").Tell(Forgery.Json("Raft.Actors.Node.NodeFailed, Raft.Actors", ",\"Reason\":\"no\"")),
        ["remote deployment of an actor"] = static test => _ = test.AttackerSystem.ActorOf(
            Props.Create(static () => new MarkerActor())
                .WithDeploy(new Deploy(new RemoteScope(Address.Parse(test.ServerAddress))))),
        ["poison"] = static test => test.To("/user/raft-g").Tell(PoisonPill.Instance),
        ["PoisonPill to a selection"] = static test => test.Selected("/user/raft-g").Tell(PoisonPill.Instance),
        ["PoisonPill to the node"] = static test => test.Selected("/user/raft-g/*").Tell(PoisonPill.Instance),
        ["kill"] = static test => test.To("/user/raft-g").Tell(Kill.Instance),
        ["Stop system message"] = static test => ((IInternalActorRef)test.To("/user/raft-g")).Stop(),
    };

    [Theory]
    [MemberData(nameof(AttackNames))]
    public async Task Attack_instantiates_no_object_and_the_server_keeps_serving(string attack)
    {
        await StartAsync();
        var (created, deployed) = (Marker.InstanceCount, MarkerActor.InstanceCount);
        for (var time = 0; time < 50; time++)
        {
            Attacks[attack](this);
        }

        // The first call follows the attack on the same connection. The second gives background work time to finish.
        await AssertServingAsync();
        await AssertServingAsync();
        Assert.Equal((created, deployed), (Marker.InstanceCount, MarkerActor.InstanceCount));
        Assert.Contains(LogLines, static line => line.Contains("rejected a message from", StringComparison.Ordinal));
        Assert.InRange(LogLines.Count, 1, 2);
    }

    /// <summary>The control case for the attack tests: with the filter disabled, the same message is deserialized.</summary>
    [Fact]
    public async Task Attack_instantiates_its_object_when_the_filter_is_disabled()
    {
        await StartAsync("inbound-filter { enabled = off }");
        await AssertMarkerIsInstantiatedAsync();
    }

    [Fact]
    public async Task Allowing_one_serializer_admits_its_messages_and_still_rejects_others()
    {
        await StartAsync("inbound-filter { serializers = [ 1 ] }");
        await AssertMarkerIsInstantiatedAsync();
        Assert.Empty(LogLines);
        To("/user/raft-g").Tell(PoisonPill.Instance);
        await AssertServingAsync();
        Assert.Contains(
            "serializer 16 is allowed, but its message 'PP' is not", Assert.Single(LogLines), StringComparison.Ordinal);
    }

    [Fact]
    public async Task Remote_process_resolves_the_group_by_actor_selection()
    {
        await StartAsync();
        var found = await Selected("/user/raft-g").ResolveOne(Timeout);
        Assert.IsType<Applied>(await found.Ask<object>(new Apply("c"u8.ToArray()), Timeout));
        Assert.Empty(LogLines);
    }

    private async Task AssertMarkerIsInstantiatedAsync()
    {
        var created = Marker.InstanceCount;
        To("/user/nobody").Tell(Forgery.Json(MarkerName));
        await AssertServingAsync();
        Assert.Equal(created + 1, Marker.InstanceCount);
    }

    /// <summary>
    /// Counts how often Newtonsoft.Json instantiates it. Stands in for a type whose constructor is harmful.
    /// </summary>
    public sealed class Marker
    {
        private static int _instanceCount;

        public Marker() => Interlocked.Increment(ref _instanceCount);

        public static int InstanceCount => Volatile.Read(ref _instanceCount);
    }

    private sealed class MarkerActor : ReceiveActor
    {
        private static int _instanceCount;

        public MarkerActor() => Interlocked.Increment(ref _instanceCount);

        public static int InstanceCount => Volatile.Read(ref _instanceCount);
    }
}
