using Akka.Delivery;
using Akka.Persistence;
using Akka.Persistence.Fsm;
using Akka.Serialization;
using Raft.Persistence;
using Raft.Persistence.Client;

namespace Raft.Tests.Persistence.Journal;

/// <summary>Tests that no event or snapshot is written that would be recovered differently.</summary>
[Collection(SharedEntityGroup.Name)]
public sealed class ChangedPayloadTests(EntityGroup group)
{
    [Theory]
    [InlineData("state machine")]
    [InlineData("unconfirmed delivery")]
    [InlineData("queued message")]
    [InlineData("queue")]
    [InlineData("status")]
    public void Value_inside_a_payload_of_Akka_is_verified(string wrapper)
    {
        var payloads = new EntityPayloadSerializer(group.Application.System);

        payloads.Write(Wrap(new Switched()));
        var refusal = Assert.Throws<RaftPersistenceException>(() => payloads.Write(Wrap(new Switched { IsOn = false })));

        Assert.Contains(".IsOn' is read back with another value", refusal.Message, StringComparison.Ordinal);

        object Wrap(Switched value) => wrapper switch
        {
            "state machine" => new PersistentFSM.PersistentFSMSnapshot<Switched>("open", value, null),
            "unconfirmed delivery" =>
                new AtLeastOnceDeliverySnapshot(2, [new(1, group.Application.System.DeadLetters.Path, value)]),
            "queued message" => Queued(value),
            "queue" => DurableProducerQueue.State<Switched>.Empty.AddMessageSent(Queued(value)),
            _ => new Status.Success(value),
        };

        static DurableProducerQueue.MessageSent<Switched> Queued(Switched value) => new(1, value, false, string.Empty, 0);
    }

    [Theory]
    [InlineData("null", "is read back as null")]
    [InlineData("other", "is read back as a 'System.String'")]
    [InlineData("secret", "throws a FormatException")]
    public async Task Event_that_its_own_serializer_does_not_read_back_is_rejected(string text, string reason)
    {
        await using var application = new Application(group[0], $$"""
            akka.actor.serializers.lossy = "{{typeof(LossySerializer).FullName}}, Raft.Tests"
            akka.actor.serialization-bindings { "{{typeof(Note).FullName}}, Raft.Tests" = lossy }
            """);
        var id = Application.NewId();

        var rejected = await (await application.StartAsync(id)).ExpectRejectedWriteAsync("goes with the next", new Note(text));

        Assert.Contains(reason, rejected.Cause.Message, StringComparison.Ordinal);
        Assert.DoesNotContain("secret", rejected.Cause.Message, StringComparison.Ordinal);
        Assert.Empty(await application.RecoverAsync(id));
    }

    private sealed record Switched
    {
        public bool IsOn { get; init; } = true;
    }

    private sealed record Note(string Text);

    private sealed class LossySerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
    {
        public override int Identifier => 7003;

        public override string Manifest(object o) => ((Note)o).Text;

        public override byte[] ToBinary(object obj) => [1];

        public override object FromBinary(byte[] bytes, string manifest) => manifest switch
        {
            "null" => null!,
            "other" => manifest,
            _ => throw new FormatException(manifest),
        };
    }
}
