using System.Collections.Frozen;
using Akka.Configuration;
using Google.Protobuf;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.Transport.Classic.Filtering;
using Raft.Actors.Transport.Identity;
using Raft.Tests.Actors.Protocol.Serialization;
using Raft.Tests.Processes;
using static Raft.Fuzz.Inputs.AkkaFrame;
using static Raft.Tests.Actors.Transport.Classic.Filtering.ProtobufText;

namespace Raft.Tests.Actors.Transport.Classic.Filtering;

/// <summary>Tests which frames a peer may send, given the identity in its certificate.</summary>
public sealed class IdentityRulesTests : IDisposable
{
    private const string ServerUri = "raft://bank/server/n1";
    private static readonly RaftMessageSerializer Serializer = new(null!, Samples.Codec);
    private static readonly (int, string)[] Supervisor = [(2, "user"), (2, "raft-bank")];

    private readonly Certificates _authority = new("an authority");

    [Theory]
    [InlineData(ServerUri, true)]
    [InlineData("raft://bank/client/ann", false)]
    public void Application_message_requires_the_certificate_of_a_cluster_member(string uri, bool isAdmitted)
    {
        var frame = Frame(Envelope(Payload(1, string.Empty, "{}"u8), "akka.tcp://raft@n1:4053/user/orders"));
        Assert.Equal(isAdmitted, Rules().Check(frame, Holder(uri)) is null);
    }

    [Fact]
    public void Server_may_send_as_any_server_named_in_its_certificate()
    {
        var holder = Holder(ServerUri, "raft://bank/server/n2", "raft://bank/server/n3");
        foreach (var (_, message) in WireMessages())
        {
            Assert.Null(Check(holder, message));
        }
    }

    [Theory]
    [InlineData("raft://bank/server/n3", "issued to server 'n3' of group 'bank'")]
    [InlineData("raft://other/server/n1", "issued to server 'n1' of group 'other'")]
    [InlineData("raft://bank/client/n1", "issued to client 'n1' of group 'bank'")]
    [InlineData("spiffe://bank/server/n1", "issued to no named server or client")]
    public void Peer_message_sent_with_another_certificate_is_rejected_as_impersonation(string uri, string named)
    {
        var holder = Holder(uri);
        foreach (var message in WireMessages().Select(static sample => sample.Message).OfType<IPeerMessage>())
        {
            var refusal = Check(holder, message)!.Value;
            Assert.Equal(FrameRejectionKind.Impersonation, refusal.Kind);
            Assert.Contains(named, refusal.Reason, StringComparison.Ordinal);
            Assert.Contains("claiming to be from server 'n1' of group 'bank'", refusal.Reason, StringComparison.Ordinal);
            Assert.True(refusal.IsIdentityViolation);

            // The message is also rejected inside an actor selection, and when an operator has put the Raft serializer on the
            // allowlist.
            var payload = Payload(
                RaftMessageSerializer.FixedIdentifier, Serializer.Manifest(message), Serializer.ToBinary(message));
            Assert.NotNull(Rules().Check(Frame(6, "", Selection(payload, Supervisor)), holder));
            Assert.NotNull(
                Rules(allowedSerializer: RaftMessageSerializer.FixedIdentifier).Check(Frame(Envelope(payload)), holder));
        }
    }

    [Theory]
    [InlineData("roles.app = read", "q.c q.cr q.ds q.l q.r q.s q.v q.w")]
    [InlineData("default-role = read", "q.c q.cr q.ds q.l q.r q.s q.v q.w")]
    [InlineData("roles.other = operate", "q.a q.b q.c q.cr q.ds q.l q.r q.s q.sc q.sk q.sr q.v q.w")]
    [InlineData("roles.app = operate", null)]
    public void Client_certificate_may_send_the_requests_of_its_role_but_no_responses(string section, string? allowed)
    {
        var holder = Holder("raft://bank/client/app");
        var rules = Rules(section);
        foreach (var (name, message) in WireMessages().Where(static sample => sample.Message is not IPeerMessage))
        {
            var manifest = Serializer.Manifest(message);
            var frame = Frame(RaftMessageSerializer.FixedIdentifier, manifest, Serializer.ToBinary(message));
            var received = ByteString.CopyFrom(frame);
            var refusal = rules.RestrictAndCheck(ref received, holder, out _);
            var isAllowed = allowed?.Split(' ').Contains(manifest) ?? message is IRaftRequest and not DiscoveryVoteRequest;
            Assert.Equal((name, isAllowed), (name, refusal is null));
            Assert.True(refusal is not { IsIdentityViolation: false });
        }
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Command_of_a_writer_passes_only_as_a_restricted_copy(bool isSelection)
    {
        var holder = Holder("raft://bank/client/app");
        var received = FrameOf("q.a");
        var passed = received;

        Assert.Null(Rules().RestrictAndCheck(ref passed, holder, out var parts));

        Assert.Equal(FrameOf("q.u"), passed);
        Assert.Equal(isSelection, parts.Message.IsEmpty);
        Assert.Equal(FrameRejectionKind.Unrestricted, Rules().Check(received.Span, holder)?.Kind);

        ByteString FrameOf(string manifest)
        {
            var command = Serializer.ToBinary(new Apply("set"));
            var direct = Payload(RaftMessageSerializer.FixedIdentifier, manifest, command);
            var selected = Payload(AkkaSerializers.Selection, string.Empty, Selection(direct, (2, "user"), (2, "raft-bank")));
            return ByteString.CopyFrom(Frame(Envelope(isSelection ? selected : direct)));
        }
    }

    [Theory]
    [InlineData("q.a")]
    [InlineData("q.u")]
    public void Command_of_a_reader_is_forbidden_under_either_manifest(string manifest)
    {
        var command = Serializer.ToBinary(new Apply("set"));
        var frame = ByteString.CopyFrom(Frame(RaftMessageSerializer.FixedIdentifier, manifest, command));

        var refusal = Rules("roles.app = read").RestrictAndCheck(ref frame, Holder("raft://bank/client/app"), out _);

        Assert.Equal(FrameRejectionKind.Forbidden, refusal?.Kind);
    }

    [Fact]
    public void Discovery_message_requires_the_certificate_of_the_server_that_it_names()
    {
        var serverId = new ServerId("n4");
        object[] messages =
        [
            new DiscoveryVoteRequest(serverId, Configuration.Empty), new DiscoveryVoteGranted(serverId, new ServerId("n1")),
            new ServerDescription(serverId, "akka.tcp://raft@h:1", 3, IsEmpty: true, Configuration.Empty),
        ];
        Assert.All(messages, message => Assert.Null(Check(Holder("raft://bank/server/n4"), message)));
        Assert.All(messages, message => Assert.Equal(FrameRejectionKind.Impersonation, Check(Holder(ServerUri), message)?.Kind));
    }

    [Fact]
    public void Sender_of_a_message_from_a_later_version_is_checked_by_its_header()
    {
        var bytes = Serializer.ToBinary(WireMessages().Select(static sample => sample.Message).OfType<Heartbeat>().First());
        bytes[0] = 99;
        Assert.Null(Check(Holder(ServerUri), "p.later", bytes));
        Assert.Equal(FrameRejectionKind.Impersonation, Check(Holder("raft://bank/server/n3"), "p.later", bytes)?.Kind);
        Assert.Equal(FrameRejectionKind.Malformed, Check(Holder(ServerUri), "p.later", [1, 200])?.Kind);
        Assert.Equal(FrameRejectionKind.Malformed, Check(Holder(ServerUri), "p.later", [])?.Kind);
    }

    [Theory]
    [InlineData(ServerUri, "", true)]
    [InlineData("raft://bank/client/app", "", false)]
    [InlineData("raft://bank/client/app", "clients-in-cluster = on", true)]
    public void Akka_Cluster_messages_require_a_server_certificate_unless_clients_are_allowed(
        string uri, string section, bool isAllowed)
    {
        var frame = Frame(5, "Akka.Cluster.GossipEnvelope, Akka.Cluster", [1]);
        Assert.Equal(isAllowed, Rules(section).Check(frame, Holder(uri)) is null);
        Assert.Equal(isAllowed, Rules(section, allowedSerializer: 5).Check(frame, Holder(uri)) is null);
    }

    [Theory]
    [InlineData("127.0.0.1", 4053, ServerUri, null)]
    [InlineData("127.0.0.1", 4053, "raft://bank/server/n9", null)]
    [InlineData("127.0.0.1", 4053, "raft://bank/server/n2", "raft.servers lists 127.0.0.1:4053 as the address of server 'n1'")]
    [InlineData("127.0.0.1", 4053, "raft://bank/client/app", "raft.servers lists 127.0.0.1:4053 as the address of server 'n1'")]
    [InlineData("127.0.0.1", 5000, "raft://bank/client/app", null)]
    [InlineData("10.0.0.1", 4053, ServerUri, "not valid for the claimed host '10.0.0.1'")]
    [InlineData("evil.example", 4053, ServerUri, "not valid for the claimed host 'evil.example'")]
    public void Handshake_address_is_checked_against_the_certificate_and_the_server_list(
        string host, int port, string uri, string? reason)
    {
        byte[] origin = [.. Field(1, "raft"), .. Field(2, host), .. Varint(3, port), .. Field(4, "ssl.tcp")];
        var refusal = Rules().Check(Handshake(origin), Holder(uri));
        Assert.Equal(reason is null, refusal is null);
        if (reason is not null)
        {
            Assert.Equal(FrameRejectionKind.Address, refusal!.Value.Kind);
            Assert.Contains(reason, refusal.Value.Reason, StringComparison.Ordinal);
        }

        // With hostname validation off, only raft.servers is checked.
        Assert.Equal(
            reason is null || reason.StartsWith("not valid for", StringComparison.Ordinal),
            Rules(checksHosts: false).Check(Handshake(origin), Holder(uri)) is null);
        Assert.Null(new FrameRules(new InboundFilterSettings()).Check(Handshake(origin), peer: null));
    }

    [Fact]
    public void Control_frames_are_allowed_unless_malformed()
    {
        Assert.Null(Rules().Check(Field(2, Varint(1, 3)), Holder(ServerUri)));
        Assert.Equal(FrameRejectionKind.Malformed, Rules().Check(Field(2, [0xFF]), Holder(ServerUri))?.Kind);
        Assert.Equal(FrameRejectionKind.Malformed, Rules().Check(Handshake([0xFF]), Holder(ServerUri))?.Kind);
    }

    [Fact]
    public void Disallowed_serializer_is_reported_in_preference_to_an_identity_violation()
    {
        // If the identity violation took precedence, the message would be admitted when identity violations are only logged.
        var refusal = Rules().Check(Frame(1, "", "{}"u8), CertificateIdentity.Anonymous);
        Assert.Equal((FrameRejectionKind.Serializer, false), (refusal?.Kind, refusal?.IsIdentityViolation));
    }

    public void Dispose() => _authority.Dispose();

    private static IEnumerable<(string Name, object Message)> WireMessages() =>
        Samples.All.Where(static sample => sample.Message is not (IJournalEvent or ISnapshotRecord));

    private static byte[] Handshake(byte[] origin) =>
        Field(2, [.. Varint(1, 1), .. Field(2, [.. Field(1, origin), .. Fixed64(2, 7)])]);

    private static FrameRules Rules(string section = "", int? allowedSerializer = null, bool checksHosts = true)
    {
        var settings = IdentitySettings.Create(ConfigurationFactory.ParseString($$"""
            raft {
              group = bank
              servers = [
                  { id = n1, address = "akka.ssl.tcp://raft@127.0.0.1:4053" }
                  { id = n2, address = "akka.ssl.tcp://raft@127.0.0.1:4054" }
                ]
              tls { authority = a.pem, {{section}} }
            }
            """));
        var filterSettings = new InboundFilterSettings
        {
            InCluster = true,
            ApplicationMessages = true,
            Serializers = allowedSerializer is { } number ? new[] { number }.ToFrozenSet() : [],
        };
        return new FrameRules(filterSettings, new IdentityRules(settings, checksHosts));
    }

    private static FrameRejection? Check(CertificateIdentity holder, object message) =>
        Check(holder, Serializer.Manifest(message), Serializer.ToBinary(message));

    private static FrameRejection? Check(CertificateIdentity holder, string manifest, byte[] bytes) =>
        Rules().Check(Frame(RaftMessageSerializer.FixedIdentifier, manifest, bytes), holder);

    private CertificateIdentity Holder(params string[] uris)
    {
        using var certificate = _authority.CreateServerCertificate("n1", CertificateFault.None, uris);
        return CertificateIdentity.Of(certificate, []);
    }
}
