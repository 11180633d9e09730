using Akka.Configuration;
using Akka.Serialization;

namespace Raft.Tests.Hosting;

/// <summary>
/// Tests that serialization settings that would prevent a group from ever electing a leader are rejected at startup.
/// </summary>
public sealed class SerializerConflictTests
{
    private const string NoLogging = "akka { loglevel = OFF, stdout-loglevel = OFF }";
    private static readonly string Foreign = typeof(ForeignSerializer).AssemblyQualifiedName!;

    [Fact]
    public Task Akka_serialize_messages_setting_is_rejected() =>
        AssertRejectedAsync("akka.actor.serialize-messages = on", "akka.actor.serialize-messages = 'on'");

    [Fact]
    public Task Serializer_with_the_reserved_name_is_rejected() =>
        AssertRejectedAsync($"akka.actor.serializers.raft = \"{Foreign}\"", $"raft = '{typeof(ForeignSerializer)}'");

    [Fact]
    public Task Serializer_with_the_reserved_identifier_is_rejected() =>
        AssertRejectedAsync($"akka.actor.serializers.zz-foreign = \"{Foreign}\"", "Identifier 21057");

    [Fact]
    public async Task Actor_system_without_a_conflicting_serializer_is_accepted()
    {
        using var system = ActorSystem.Create("own", ConfigurationFactory.ParseString(NoLogging));
        Assert.NotNull(RaftExtension.Get(system));
        await system.Terminate();
    }

    private static async Task AssertRejectedAsync(string setting, string named)
    {
        using var system = ActorSystem.Create("foreign", ConfigurationFactory.ParseString($"{NoLogging}\n{setting}"));
        var refusal = Assert.Throws<RaftConfigurationException>(() => RaftExtension.Get(system));
        Assert.Contains(named, refusal.Message, StringComparison.Ordinal);
        await system.Terminate();
    }

    private sealed class ForeignSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
    {
        public override int Identifier => 21057;

        public override string Manifest(object o) => "x";

        public override byte[] ToBinary(object obj) => [];

        public override object FromBinary(byte[] bytes, string manifest) => throw new NotSupportedException(manifest);
    }
}
