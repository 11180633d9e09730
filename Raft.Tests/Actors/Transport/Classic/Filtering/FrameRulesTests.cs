using System.Collections.Frozen;
using Akka.Configuration;
using Akka.Serialization;
using CsCheck;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.Transport.Classic.Filtering;
using Raft.Tests.Actors.Protocol.Serialization;
using Raft.Tests.Infrastructure;
using static Raft.Fuzz.Inputs.AkkaFrame;
using static Raft.Tests.Actors.Transport.Classic.Filtering.ProtobufText;

namespace Raft.Tests.Actors.Transport.Classic.Filtering;

public sealed class FrameRulesTests
{
    private const string ClusterPrefix = "Akka.Cluster.InternalClusterAction+";
    private static readonly RaftMessageSerializer Serializer = new(null!, Samples.Codec);
    private static readonly byte[] Status = Payload(RaftMessageSerializer.FixedIdentifier, "q.s", []);
    private static readonly byte[] Json = Payload(1, string.Empty, "{}"u8);
    private static readonly (int, string)[] Supervisor = [(2, "user"), (2, "raft-kv")];

    [Fact]
    public void Raft_messages_are_allowed_and_journal_and_snapshot_records_are_rejected()
    {
        foreach (var (_, message) in Samples.All)
        {
            var bytes = Serializer.ToBinary(message);
            var refusal = Rules().Check(Frame(RaftMessageSerializer.FixedIdentifier, Serializer.Manifest(message), bytes));
            Assert.Equal(message is IJournalEvent or ISnapshotRecord ? FrameRejectionKind.Message : null, refusal?.Kind);
        }
    }

    [Fact]
    public void Raft_message_added_by_a_later_version_is_allowed() => Assert.All(
        ["p.later", "q.later", "r.later", "f.later"],
        static manifest => Assert.Null(Check(Payload(RaftMessageSerializer.FixedIdentifier, manifest, [1]))));

    [Theory]
    [InlineData(0, "")]
    [InlineData(1, "")]
    [InlineData(2, "Any.Type, Any")]
    [InlineData(3, "")]
    [InlineData(4, "")]
    [InlineData(5, ClusterPrefix + "Join, Akka.Cluster")]
    [InlineData(7, "")]
    [InlineData(8, "")]
    [InlineData(17, "S")]
    [InlineData(22, "SW")]
    [InlineData(36, "a")]
    [InlineData(-5, "")]
    [InlineData(999, "")]
    public void Other_serializer_is_rejected_unless_it_is_on_the_allowlist(int serializer, string manifest)
    {
        var refusal = Check(Payload(serializer, manifest, [1, 2]))!.Value;
        Assert.Equal((FrameRejectionKind.Serializer, serializer, manifest), (refusal.Kind, refusal.Serializer, refusal.Text));
        Assert.Contains($"add {serializer} to raft.inbound-filter.serializers", refusal.Reason, StringComparison.Ordinal);
        Assert.Null(Check(Payload(serializer, manifest, [1, 2]), serializer));
        Assert.NotNull(Check(Payload(serializer, manifest, [1, 2]), serializer + 1));
    }

    [Theory]
    [InlineData(ClusterPrefix + "Join, Akka.Cluster", true)]
    [InlineData(ClusterPrefix + "Welcome, Akka.Cluster", true)]
    [InlineData("Akka.Cluster.GossipEnvelope, Akka.Cluster", true)]
    [InlineData("HB", true)]
    [InlineData("Akka.Cluster.ClusterUserAction+Down, Akka.Cluster", false)]
    [InlineData("Akka.Cluster.ClusterUserAction+Leave, Akka.Cluster", false)]
    [InlineData("Akka.Cluster.Routing.ClusterRouterPool, Akka.Cluster", false)]
    [InlineData("", false)]
    public void Cluster_protocol_messages_are_allowed_in_a_cluster_and_user_actions_are_not(string manifest, bool isAllowed)
    {
        var rules = new FrameRules(new InboundFilterSettings { InCluster = true });
        var selection = Selection(Payload(5, manifest, [1]), (2, "system"), (2, "cluster"), (2, "core"), (2, "daemon"));
        Assert.Equal(isAllowed, rules.Check(Frame(5, manifest, [1])) is null);
        Assert.Equal(isAllowed, rules.Check(Frame(6, "", selection)) is null);
    }

    [Theory]
    [InlineData("PP")]
    [InlineData("K")]
    [InlineData("STF")]
    [InlineData("STS")]
    [InlineData("CF")]
    [InlineData("RORRC")]
    [InlineData("RWHB")]
    [InlineData("")]
    public void Miscellaneous_Akka_messages_other_than_Identify_are_rejected_by_default(string manifest)
    {
        Assert.Equal(FrameRejectionKind.Message, Check(Payload(16, manifest, []))?.Kind);
        Assert.Null(Check(Payload(16, manifest, []), 16));
        Assert.Null(Check(Payload(16, "ID", [])));
    }

    [Fact]
    public void Identify_is_allowed_only_with_an_empty_or_primitive_correlation_id()
    {
        foreach (var manifest in new[] { "ID", "AID" })
        {
            Assert.Null(Identify(manifest, []));
            Assert.Null(Identify(manifest, Payload(17, "S", "x"u8)));
            Assert.Equal(FrameRejectionKind.Message, Identify(manifest, Json)?.Kind);
            Assert.Equal(FrameRejectionKind.Message, Identify(manifest, Payload(0, "Any.Type, Any", []))?.Kind);
            Assert.Equal(FrameRejectionKind.Message, Identify(manifest, Payload(16, "ID", []))?.Kind);
        }

        static FrameRejection? Identify(string manifest, byte[] correlation) =>
            Check(Payload(16, manifest, [.. Field(1, correlation), .. Field(2, "/user/a")]));
    }

    [Fact]
    public void Actor_selection_is_allowed_by_default_only_for_the_groups_actors()
    {
        Assert.Null(Select(Status, Supervisor));
        Assert.Null(Select(Status, (2, "user"), (2, "raft-kv-discovery")));
        Assert.Null(Select(Payload(16, "ID", []), Supervisor));
        Assert.Equal(FrameRejectionKind.Serializer, Select(Json, Supervisor)?.Kind);
        Assert.Equal(FrameRejectionKind.Message, Select(Payload(16, "PP", []), Supervisor)?.Kind);
        (int, string)[][] others =
        [
            [], [(2, "user")], [(2, "user"), (2, "mine")], [(2, "system"), (2, "cluster"), (2, "core"), (2, "daemon")],
            [.. Supervisor, (3, "*")], [.. Supervisor, (1, "")], [.. Supervisor, (1, "node")], [.. Supervisor, (2, "")],
            [.. Supervisor, (2, "..")], [(2, "user/raft-kv")],
        ];
        foreach (var path in others)
        {
            Assert.Equal(FrameRejectionKind.Selection, Select(Status, path)?.Kind);
            Assert.Null(Check(Payload(6, "", Selection(Status, path)), 6));
            Assert.Equal(FrameRejectionKind.Serializer, Check(Payload(6, "", Selection(Json, path)), 6)?.Kind);
        }

        static FrameRejection? Select(byte[] payload, params (int, string)[] path) =>
            Check(Payload(6, "", Selection(payload, path)));
    }

    [Fact]
    public void Nested_actor_selection_is_rejected_at_any_depth()
    {
        var nested = Status;
        for (var depth = 0; depth < 3; depth++)
        {
            nested = Payload(6, "", Selection(nested, Supervisor));
            Assert.Equal(depth > 0, Check(nested) is not null);
            Assert.Equal(depth > 0, Check(nested, 6) is not null);
        }

        // Akka.NET would load the type that a selection's manifest names.
        Assert.NotNull(Check(Payload(6, "Any.Type, Any", Selection(Status, Supervisor))));
        Assert.NotNull(Check(Payload(6, "Any.Type, Any", Selection(Status, Supervisor)), 6));
    }

    [Fact]
    public void Only_a_plain_message_of_the_library_is_handed_to_the_fast_path()
    {
        var heartbeat = Payload(RaftMessageSerializer.FixedIdentifier, "p.hb", [1, 2, 3]);
        Assert.Null(Rules().Check(Message("/user/to", "/user/from", heartbeat), null, out var parts));
        Assert.Equal("/user/to"u8, parts.Recipient);
        Assert.Equal("/user/from"u8, parts.Sender);
        Assert.Equal("p.hb"u8, parts.Manifest);
        Assert.Equal([1, 2, 3], parts.Message.ToArray());

        var acknowledgement = Field(1, Fixed64(1, 5));
        byte[][] others =
        [
            Frame(Envelope(Payload(22, "p.hb", [1]))),
            Frame(Envelope(Payload(6, string.Empty, Selection(heartbeat, "user", "raft-kv")))),
            Frame(Envelope(heartbeat, sequence: 7)),
            Field(1, [.. acknowledgement, .. Field(2, Envelope(heartbeat))]),
            Field(1, [.. Field(2, Envelope(heartbeat)), .. acknowledgement]),
        ];
        Assert.All(others, static frame =>
        {
            Assert.Null(Rules(22).Check(frame, null, out var none));
            Assert.True(none.Message.IsEmpty);
        });
    }

    [Fact]
    public void Sequenced_messages_and_acknowledgements_are_rejected_unless_system_messages_are_allowed()
    {
        var sequenced = Frame(Envelope(Status, sequence: 8_000_000_000));
        var acknowledgement = Field(1, Field(1, Fixed64(1, 8_000_000_000)));
        byte[] withoutSequence = Field(1, Field(2, [.. Field(1, Field(1, "/user/a")), .. Field(2, Status)]));
        foreach (var frame in new[] { sequenced, acknowledgement, withoutSequence })
        {
            Assert.Equal(FrameRejectionKind.SystemMessage, Rules().Check(frame)?.Kind);
            Assert.Null(Rules(22).Check(frame));
        }

        Assert.Null(Check(Payload(16, "RWHB", []), 22));
    }

    /// <summary>
    /// Akka.Remote sends empty acknowledgements between healthy systems. Rejecting one would drop the message in the same
    /// frame and log a warning.
    /// </summary>
    [Fact]
    public void Empty_acknowledgement_is_allowed()
    {
        var nothing = Field(1, Fixed64(1, ulong.MaxValue));
        Assert.Null(Rules().Check(Field(1, nothing)));
        Assert.Null(Rules().Check(Field(1, [.. nothing, .. Field(2, Envelope(Status))])));
        Assert.NotNull(Rules().Check(Field(1, [.. nothing, .. Field(2, Envelope(Json))])));
        foreach (var acknowledgement in new[]
        {
            Fixed64(1, 0), Fixed64(1, 8_000_000_000), [.. Fixed64(1, ulong.MaxValue), .. Fixed64(2, 5)], [],
        })
        {
            Assert.Equal(FrameRejectionKind.SystemMessage, Rules().Check(Field(1, Field(1, acknowledgement)))?.Kind);
        }
    }

    [Fact]
    public void Overlong_paths_and_manifests_are_rejected_even_for_allowed_serializers()
    {
        var path = "akka.tcp://raft@n1:4053/user" + string.Concat(Enumerable.Repeat("/a", 2000));
        Assert.Equal(FrameRejectionKind.TooLong, Rules().Check(Frame(Envelope(Status, path)))?.Kind);
        Assert.Equal(FrameRejectionKind.TooLong, Check(Payload(1, new string('[', 1_200_000), []), 1)?.Kind);
        var deep = Selection(Status, [.. Supervisor, .. Enumerable.Repeat((2, "a"), 40)]);
        Assert.Equal(FrameRejectionKind.TooLong, Check(Payload(6, "", deep), 6)?.Kind);
        Assert.Equal(FrameRejectionKind.TooLong, Check(Payload(6, "", Selection(Status, (2, new string('a', 5000)))), 6)?.Kind);
    }

    [Fact]
    public void Handshake_and_keep_alive_frames_are_allowed()
    {
        var address = (byte[])[.. Field(1, "raft"), .. Field(2, "n1"), .. Varint(3, 4053), .. Field(4, "tcp")];
        Assert.Null(Rules().Check(Field(2, [.. Varint(1, 1), .. Field(2, [.. Field(1, address), .. Fixed64(2, 7)])])));
        Assert.Null(Rules().Check(Field(2, Varint(1, 3))));
    }

    /// <summary>Akka.NET would log an error for each of these frames if the inbound filter let it through.</summary>
    [Fact]
    public void Malformed_control_frames_and_messages_for_other_systems_are_rejected()
    {
        Assert.Equal(FrameRejectionKind.Malformed, Rules().Check(Field(2, Varint(1, 1)))?.Kind);
        Assert.Equal(FrameRejectionKind.Malformed, Rules().Check([])?.Kind);
        var rules = Rules();
        Assert.Null(rules.Check(Frame(Envelope(Status, "akka.tcp://other@n1:4053/user/raft-kv"))));
        rules.SetLocalAddress(Address.Parse("tcp://raft@n1:4053"));
        Assert.Null(rules.Check(Frame(Envelope(Status, "akka.tcp://raft@n1:4053/user/raft-kv"))));
        foreach (var elsewhere in new[]
        {
            "akka.tcp://other@n1:4053/user/raft-kv", "akka.tcp://raft@n1:40530/user/raft-kv", "/user/raft-kv", "x\u001b[31m",
        })
        {
            Assert.Equal(FrameRejectionKind.WrongSystem, rules.Check(Frame(Envelope(Status, elsewhere)))?.Kind);
        }
    }

    /// <summary>
    /// Google's Protobuf reader merges, truncates or skips some fields, so Akka.NET could read an ambiguously encoded frame
    /// differently from the inbound filter.
    /// </summary>
    [Fact]
    public void Ambiguously_encoded_frames_are_rejected_as_malformed()
    {
        byte[][] frames =
        [
            [.. Frame(Envelope(Status)), .. Frame(Envelope(Json))],
            Field(1, [.. Field(2, Envelope(Status)), .. Field(2, Field(2, Json))]),
            Frame([.. Envelope(Status), .. Field(2, Json)]),
            Frame([.. Envelope(Status), .. Fixed64(5, 1)]),
            Frame(Envelope([.. Status, .. Varint(2, 1)])),
            Frame(Envelope([.. Status, .. Field(3, "x")])),
            Frame(Envelope(Payload(6, "", [.. Selection(Status, Supervisor), .. Field(1, Json)]))),
            Frame(Envelope([.. Field(3, "q.s"), 0x10, 0xC1, 0xA4, 0x81, 0x80, 0x80, 0x80, 0x80, 0x80, 0x10])),
            Frame(Envelope([.. Field(3, "q.s"), 0x12, 0x01, 0x01])),
            Frame(Envelope([.. Status, 0x0B, 0x0C])),
            Frame(Envelope([.. Status, 0x92, 0x80, 0x80, 0x80, 0x10, 0x01])),
            Frame(Envelope([.. Status, 0x00])),
            Frame(Field(2, Status)),
            Frame(Field(1, Field(1, "/user/a"))),
            Frame(Envelope(Status))[..^1],
            [.. Field(2, Varint(1, 3)), .. Frame(Envelope(Status)), .. Field(2, Varint(1, 3))],
        ];
        Assert.All(frames, static frame => Assert.Equal(FrameRejectionKind.Malformed, Rules().Check(frame)?.Kind));
        Assert.Equal(FrameRejectionKind.Malformed, Rules().Check([.. Field(2, Varint(1, 3)), .. Frame(Envelope(Status))])?.Kind);
    }

    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Corrupt_frames_and_random_bytes_throw_no_exception()
    {
        byte[][] frames =
        [
            Frame(Envelope(Status)),
            Frame(6, "", Selection(Status, Supervisor)),
            Frame(16, "ID", Field(1, Payload(17, "S", "x"u8))),
            [],
        ];
        var changed = Gen.Select(Gen.Int[0, 1000], Gen.Byte).Array[0, 4];
        Gen.Select(Gen.Int[0, frames.Length - 1], changed, Gen.Byte.Array[0, 60]).TryEach(
            (which, changes, garbage) =>
            {
                byte[] frame = frames[which] is [_, ..] template ? [.. template] : garbage;
                foreach (var (offset, value) in changes.Where(_ => frame.Length > 0))
                {
                    frame[offset % frame.Length] = value;
                }

                _ = Rules().Check(frame)?.Reason;
            },
            inputs: 50_000);
    }

    [Fact]
    public void Untrusted_text_is_truncated_and_sanitized_for_the_log()
    {
        var refusal = Check(Payload(1, "\u001b[2J\n" + new string('x', 300), []))!.Value;
        Assert.Equal("?[2J?" + new string('x', 75) + "…", refusal.Text);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Serializer_id_constants_match_Akkas_serializers()
    {
        using var system = ActorSystem.Create("numbers", ConfigurationFactory.ParseString("""
            akka {
              loglevel = OFF
              stdout-loglevel = OFF
              actor.provider = cluster
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            }
            """));
        Serializer Of(object message) => system.Serialization.FindSerializerFor(message);
        Assert.Equal(AkkaSerializers.Miscellaneous, Of(new Identify(null)).Identifier);
        Assert.Equal("ID", ((SerializerWithStringManifest)Of(new Identify(null))).Manifest(new Identify(null)));
        Assert.Equal("AID", ((SerializerWithStringManifest)Of(new Identify(null))).Manifest(new ActorIdentity(null, null)));
        Assert.Equal(AkkaSerializers.Primitive, Of("text").Identifier);
        Assert.Equal(AkkaSerializers.Selection, Of(new ActorSelectionMessage("text", [])).Identifier);
        Assert.Equal(AkkaSerializers.SystemMessages, Of(new Akka.Dispatch.SysMsg.Terminate()).Identifier);
        Assert.Equal(1, Of(new object()).Identifier);
        var gossip = Type.GetType("Akka.Cluster.GossipStatus, Akka.Cluster", throwOnError: true)!;
        Assert.Equal(AkkaSerializers.Cluster, system.Serialization.FindSerializerForType(gossip).Identifier);
    }

    [Theory]
    [InlineData("enabled = off", false, new int[0])]
    [InlineData("", true, new int[0])]
    [InlineData("serializers = [ 17, \"-5\" ]", true, new[] { -5, 17 })]
    public void Inbound_filter_settings_are_parsed_from_HOCON(string section, bool enabled, int[] serializers)
    {
        var read = InboundFilterSettings.Create(
            ConfigurationFactory.ParseString($"raft.inbound-filter {{ {section} }}"), inCluster: false);
        Assert.Equal(enabled, read.Enabled);
        Assert.Equal(serializers, read.Serializers.Order());
    }

    [Fact]
    public void Non_numeric_serializer_id_is_a_configuration_error()
    {
        var config = ConfigurationFactory.ParseString("raft.inbound-filter.serializers = [ json ]");
        var refusal = Assert.Throws<RaftConfigurationException>(() => InboundFilterSettings.Create(config, inCluster: false));
        Assert.Contains("'json'", refusal.Message, StringComparison.Ordinal);
    }

    private static FrameRules Rules(params int[] allowedSerializers) =>
        new(new InboundFilterSettings { Serializers = allowedSerializers.ToFrozenSet() });

    private static FrameRejection? Check(byte[] payload, params int[] allowedSerializers) =>
        Rules(allowedSerializers).Check(Frame(Envelope(payload)));
}
