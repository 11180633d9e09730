using CsCheck;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.Protocol.Wire;
using Raft.Tests.Actors.Protocol.Serialization;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Protocol.Stored;

public sealed class LevelFormatTests
{
    private static readonly RaftMessageSerializer Serializer = new(null!, Samples.Codec);

    private static readonly Configuration Raised =
        new Configuration([new Server(new ServerId("n1"), "akka.tcp://raft@n1:1")], stateMachineVersion: 3).AtLevel(2);

    /// <summary>0.3.0 reads the command version with <see cref="WireReader.Int"/>.</summary>
    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Level_and_version_round_trip_and_read_as_a_version_only_at_the_first_level() =>
        Gen.Select(Gen.Int[1, 4], Gen.OneOf(Gen.Int[0, 300], Gen.Int[0, int.MaxValue], Gen.Const(int.MaxValue))).TryEach(
            static (level, version) =>
            {
                var writer = new WireWriter(0);
                LevelFormat.Write(ref writer, level, version);
                var bytes = writer.ToArray();
                var reader = new WireReader(bytes);

                Assert.Equal((level, version), LevelFormat.Read(ref reader));
                if (level == GroupLevel.First)
                {
                    Assert.Equal(version, new WireReader(bytes).Int());
                }
                else
                {
                    Assert.Throws<MalformedMessageException>(() => new WireReader(bytes).Int());
                }
            });

    [Fact]
    public void Configuration_keeps_its_level_for_a_peer_and_omits_it_for_a_client()
    {
        var header = new PeerHeader(ProtocolVersion.Current, "g", new ServerId("n1"), new ServerId("n2"), 1);
        var announcement = Serializer.ToBinary(new BootstrapEntryWritten(header, Raised));

        Assert.Equal(2, Assert.IsType<BootstrapEntryWritten>(Serializer.Read(announcement, "p.bg")).Configuration.Level);
        Assert.Equal(
            Serializer.ToBinary(new ConfigurationChanged(7, Raised.AtLevel(GroupLevel.First))),
            Serializer.ToBinary(new ConfigurationChanged(7, Raised)));
    }

    [Fact]
    public void Every_change_of_a_configuration_keeps_its_level() => Assert.All(
        [Raised.With(Raised.Servers[0]), Raised.Without(new ServerId("n1")), Raised.WithStateMachineVersion(4), Raised.Opened()],
        static changed => Assert.Equal(2, changed.Level));
}
