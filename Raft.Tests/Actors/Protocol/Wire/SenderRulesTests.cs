using System.Text;
using Raft.Actors.Protocol.Wire;
using Raft.Tests.Actors.Protocol.Serialization;

namespace Raft.Tests.Actors.Protocol.Wire;

/// <summary>
/// Tests which senders may send each message type. A new message type fails these tests until it is classified.
/// </summary>
public sealed class SenderRulesTests
{
    /// <summary>The manifests of all wire messages, grouped by allowed sender.</summary>
    private static readonly Dictionary<AllowedSender, string> Expected = new()
    {
        [AllowedSender.ServerInHeader] =
            "p.pv p.pvr p.v p.vr p.ae p.aer p.rf p.rp p.rpr p.bg p.hb p.hbr p.tn p.fw p.is p.isr p.sw p.sp p.ri p.rir",
        [AllowedSender.ServerInFirstField] = "q.pb r.pb r.ds",
        [AllowedSender.Anyone] =
            "q.a q.b q.v q.r q.l q.s q.x q.sr q.sk q.sc q.c q.cr q.t q.bs q.av q.an q.dv q.rm q.ts q.ds q.rs q.rb q.rp q.rc "
            + "q.rx q.rk q.ry q.w q.se q.vr q.wr q.ed q.es q.ws q.eo q.er q.og q.wa q.fu",
        [AllowedSender.AnyServer] =
            "r.a r.r r.v r.l r.s r.x r.sr r.sk r.sc r.t r.c r.cc r.ts r.rs r.rb r.rp r.rc r.w r.se r.wr r.ws "
            + "f.nl f.et f.ol f.tl "
            + "f.ir f.ll f.lg f.lt f.st f.sm f.sd f.un f.se f.sl f.dp f.an f.tf f.cr f.ns f.rr f.rt f.ts f.nf f.cf "
            + "r.rx r.rk r.rg r.ry f.sr f.cs f.df f.of f.hf f.ic f.qe f.cu f.oo r.e r.ed",
    };

    [Fact]
    public void Every_wire_message_has_the_expected_allowed_sender()
    {
        var expected = Expected.SelectMany(static pair => pair.Value.Split(' ').Select(manifest => (manifest, pair.Key)));
        var actual = MessageTable.All.Select(static format => format.Manifest)
            .Where(static manifest => MessageTable.IsWireManifest(Encoding.ASCII.GetBytes(manifest)))
            .Select(static manifest => (manifest, SenderRules.Of(Encoding.ASCII.GetBytes(manifest))));
        Assert.Equal(expected.Order(), actual.Order());
    }

    [Fact]
    public void Sender_parsed_by_the_filter_matches_the_serialized_message()
    {
        var serializer = new RaftMessageSerializer(null!, Samples.Codec);
        foreach (var (_, message) in Samples.All)
        {
            var bytes = serializer.ToBinary(message);
            switch (message)
            {
                case IPeerMessage { Header: var header }:
                    SenderRules.ReadHeader(bytes, out var group, out var from);
                    Assert.Equal(
                        (header.Group, header.From.Value), (Encoding.ASCII.GetString(group), Encoding.ASCII.GetString(from)));
                    break;
                case DiscoveryVoteRequest voteRequest:
                    Assert.Equal(voteRequest.Coordinator.Value, First(bytes));
                    break;
                case DiscoveryVoteGranted vote:
                    Assert.Equal(vote.ServerId.Value, First(bytes));
                    break;
                case ServerDescription description:
                    Assert.Equal(description.ServerId.Value, First(bytes));
                    break;
            }
        }

        static string First(byte[] bytes) => Encoding.ASCII.GetString(SenderRules.ReadFirstField(bytes));
    }
}
