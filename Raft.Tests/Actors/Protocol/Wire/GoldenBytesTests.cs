using System.Runtime.CompilerServices;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.Protocol.Wire;
using Raft.Tests.Actors.Protocol.Serialization;

namespace Raft.Tests.Actors.Protocol.Wire;

/// <summary>
/// Compares the serialized form of every message with a golden file. A tagged version's lines must never change, because
/// other servers and old journals depend on those bytes. Each line holds a sample's name, manifest and bytes.
/// </summary>
public sealed class GoldenBytesTests
{
    private const string ConfigurationName = "Configuration";

    // These types are never sent: they represent an unreadable message, or the client creates them locally.
    private static readonly Type[] NeverSent =
    [
        typeof(UnknownVersionMessage), typeof(UnreadableRequest), typeof(WrongResultType), typeof(ClientStopped),
    ];

    private static readonly Dictionary<string, (string Manifest, byte[] Bytes)> Golden = File.ReadLines(PathOf())
        .Where(static line => line.Length > 0 && line[0] != '#')
        .Select(static line => line.Split(' '))
        .ToDictionary(static parts => parts[0], static parts => (parts[1], Convert.FromHexString(parts[2])));

    public static TheoryData<string> Names => [.. Samples.All.Select(static sample => sample.Name)];

    [Theory]
    [MemberData(nameof(Names))]
    public void Message_serializes_to_and_from_its_golden_bytes(string name)
    {
        var serializer = new RaftMessageSerializer(null!, Samples.Codec);
        var message = Samples.All.Single(sample => sample.Name == name).Message;
        var written = $"{name} {serializer.Manifest(message)} {Convert.ToHexString(serializer.ToBinary(message))}";
        Assert.True(Golden.TryGetValue(name, out var golden), $"add to Golden/messages.txt: {written}");
        Assert.True($"{name} {golden.Manifest} {Convert.ToHexString(golden.Bytes)}" == written, $"the bytes changed: {written}");
        var read = serializer.FromBinary(golden.Bytes, golden.Manifest);
        Assert.Equal(Dump.Of(message), Dump.Of(read));

        // The dump has only the public properties.
        Assert.Equal(golden.Bytes, serializer.ToBinary(read));
    }

    [Fact]
    public void Every_request_keeps_its_groups_identity_on_the_network()
    {
        var serializer = new RaftMessageSerializer(null!, Samples.Codec);
        var group = new GroupIdentity(new UInt128(7, 9));
        var requests = Samples.All.Select(static sample => sample.Message).OfType<GroupBoundRequest>().ToList();

        Assert.NotEmpty(requests);
        Assert.All(requests, request =>
        {
            var read = serializer.FromBinary(serializer.ToBinary(request with { Group = group }), serializer.Manifest(request));
            Assert.Equal(group, ((GroupBoundRequest)read).Group);
        });
    }

    [Fact]
    public void Configuration_serializes_to_and_from_its_golden_bytes()
    {
        var encoded = ConfigurationCodec.Encode(Samples.Configuration);
        var golden = Golden[ConfigurationName].Bytes;
        Assert.Equal(Convert.ToHexString(golden), Convert.ToHexString(encoded.Bytes.Span));
        Assert.Equal(Samples.Configuration, ConfigurationCodec.Decode(new EncodedPayload(PayloadFormat.Bytes, golden)));
    }

    [Fact]
    public void Each_message_type_has_a_manifest_and_golden_bytes()
    {
        var types = typeof(IPeerMessage).Assembly.GetTypes()
            .Where(static type => type is { IsAbstract: false, IsInterface: false }
                && (typeof(IPeerMessage).IsAssignableFrom(type)
                    || typeof(IRaftRequest).IsAssignableFrom(type)
                    || typeof(RaftFailure).IsAssignableFrom(type)
                    || typeof(IJournalEvent).IsAssignableFrom(type)))
            .Except(NeverSent)
            .Concat(MessageTable.ByType.Keys)
            .Distinct()
            .ToList();
        Assert.True(types.Count > 30);
        foreach (var type in types)
        {
            Assert.True(MessageTable.ByType.ContainsKey(type), $"{type.Name} has no manifest in MessageTable");

            // A sample keeps its name when its type is renamed, so that its golden line stays the same.
            Assert.True(
                Samples.All.Any(sample => sample.Message.GetType() == type && Golden.ContainsKey(sample.Name)),
                $"{type.Name} has no golden bytes");
        }
    }

    [Fact]
    public void Golden_lines_and_samples_correspond_one_to_one() =>
        Assert.Equal(Golden.Keys.Order(), Samples.All.Select(static sample => sample.Name).Append(ConfigurationName).Order());

    private static string PathOf([CallerFilePath] string here = "") =>
        Path.Combine(Path.GetDirectoryName(here)!, "..", "Serialization", "Golden", "messages.txt");
}
