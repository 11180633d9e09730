using CsCheck;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.Protocol.Wire;
using Raft.Tests.Actors.Protocol.Serialization;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Protocol.Wire;

public sealed class HostileBytesTests
{
    private static readonly RaftMessageSerializer Serializer = new(null!, Samples.Codec);

    private static readonly ImmutableArray<string> Manifests =
        [.. MessageTable.ByManifest.Keys, "p.new", "q.new", "r.new", "x", ""];

    private static readonly Gen<LogEntry> GenEntry = Gen.Select(
        Gen.Long[0, long.MaxValue], Gen.Enum<EntryKind>(), Gen.Enum<PayloadFormat>(), Gen.Byte.Array[0, 300],
        Gen.Byte.Array[0, 20], Gen.Long,
        Gen.Select(Gen.Bool, Gen.Long[1, long.MaxValue], Gen.Long[1, long.MaxValue], Gen.Long[1, long.MaxValue]),
        static (term, kind, format, data, extensions, time, session) =>
            new LogEntry(0, term, kind, new EncodedPayload(format, data), extensions, time)
            {
                Session = session.Item1 ? new CommandSession(session.Item2, session.Item3, session.Item4) : null,
            });

    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Arbitrary_entries_round_trip_in_the_wire_and_journal_formats() =>
        Gen.Select(GenEntry.Array[1, 40], Gen.Long[0, long.MaxValue - 100]).TryEach((entries, first) =>
        {
            var run = entries.Select((entry, position) => entry with { Index = first + position }).ToImmutableArray();
            var header = new PeerHeader(ProtocolVersion.Current, "g", new ServerId("a"), new ServerId("b"), 1);
            foreach (object message in new object[] { new AppendEntries(header, 1, 2, 3, run, 4), new EntriesAppended(run) })
            {
                var bytes = Serializer.ToBinary(message);
                Assert.Equal(Dump.Of(message), Dump.Of(Serializer.Read(bytes, Serializer.Manifest(message))));
            }
        });

    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Random_bytes_throw_only_MalformedMessageException() =>
        Gen.Select(Gen.Byte.Array[0, 200], Gen.Int[0, Manifests.Length - 1]).TryEach(
            static (bytes, manifest) => { TryDeserialize(bytes, Manifests[manifest]); }, inputs: 20_000);

    /// <summary>Deserialization must not throw, because Akka.Remote would log every exception.</summary>
    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Malformed_messages_from_the_wire_throw_no_exception() =>
        Gen.Select(Gen.Byte.Array[0, 200], Gen.Int[0, Manifests.Length - 1]).TryEach(
            static (bytes, manifest) =>
            {
                var name = Manifests[manifest];
                if (MessageTable.IsWireManifest(name.AsSpan()))
                {
                    Assert.NotNull(Serializer.FromBinary(bytes, name));
                }
            }, inputs: 5_000);

    [Fact]
    [Trait("Category", TestSeed.Category)]
    [Trait("Category", LongTest.Category)]
    public void Corrupt_messages_throw_only_MalformedMessageException() =>
        Gen.Select(Gen.Int[0, Samples.All.Length - 1], Gen.Int[0, 10_000], Gen.Byte, Gen.Bool).TryEach(
            static (sample, position, value, truncate) =>
            {
                var message = Samples.All[sample].Message;
                var bytes = Serializer.ToBinary(message);
                if (truncate)
                {
                    bytes = bytes[..(position % bytes.Length)];
                }
                else
                {
                    bytes[position % bytes.Length] = value;
                }

                TryDeserialize(bytes, Serializer.Manifest(message));
            },
            inputs: 50_000);

    [Fact]
    public void Truncated_message_is_rejected()
    {
        foreach (var (name, message) in Samples.All)
        {
            var bytes = Serializer.ToBinary(message);
            var manifest = Serializer.Manifest(message);

            // Without its appended field, such a message is a whole one of an earlier release.
            var earlier = message switch
            {
                HeartbeatResponse or SnapshotRestored or Apply or Read or InstallSnapshot or StateChunk => bytes.Length - 1,
                CompleteRestore step => Serializer.ToBinary(step with { Saved = null }).Length - 1,
                _ => bytes.Length,
            };
            var read = Enumerable.Range(0, bytes.Length)
                .Where(length => length != earlier && TryDeserialize(bytes[..length], manifest)).ToArray();

            Assert.True(
                read.Length == 0,
                $"{name} ({bytes.Length} bytes) was deserialized when truncated to {string.Join(", ", read)}");
        }
    }

    [Fact]
    [Trait("Category", TestSeed.Category)]
    public void Corrupt_configuration_throws_only_MalformedMessageException() =>
        Gen.Select(Gen.Byte.Array[0, 60], Gen.Bool).TryEach(static (bytes, valid) =>
        {
            var whole = ConfigurationCodec.Encode(Samples.Configuration).Bytes.ToArray();
            var data = valid ? whole[..(bytes.Length % whole.Length)] : [whole[0], .. bytes];
            try
            {
                ConfigurationCodec.Decode(new EncodedPayload(PayloadFormat.Bytes, data));
            }
            catch (MalformedMessageException)
            {
            }
        });

    [Theory]
    [InlineData("j.e", "09FFFFFFFFFFFFFFFF7F01")]
    [InlineData("j.e", "09FFFFFFFF0701")]
    [InlineData("r.s", "0BDD7FFFFFFFA167")]
    [InlineData("f.ir", "0B91DB7FFFFFFF")]
    [InlineData("p.ae", "1201670161016201" + "0000000000000000000000000000000000000000000000000000000000000000000000000000000000"
        + "00000000FFFFFFFF0701")]
    public void Huge_length_or_count_is_rejected_without_a_large_allocation(string manifest, string hex)
    {
        var bytes = Convert.FromHexString(hex);
        var failure = Assert.Throws<MalformedMessageException>(() => Serializer.Read(bytes, manifest));

        // With an outdated first byte, the message would be rejected before its length is read.
        Assert.DoesNotMatch("version|format", failure.Message);
        var before = GC.GetAllocatedBytesForCurrentThread();
        Assert.Throws<MalformedMessageException>(() => Serializer.Read(bytes, manifest));
        Assert.InRange(GC.GetAllocatedBytesForCurrentThread() - before, 0, 20_000);
    }

    /// <summary>
    /// The maximum frame size may be many megabytes, but the state that a leader keeps per follower must stay bounded.
    /// </summary>
    [Fact]
    public void Capabilities_with_too_many_types_are_rejected()
    {
        var header = new PeerHeader(ProtocolVersion.Current, "g", new ServerId("a"), new ServerId("b"), 7)
        {
            Identity = new PeerIdentity(new GroupIdentity(7), new JournalIdentity(8), default),
        };
        HeartbeatResponse Announcing(int types) => new(header, 1)
        {
            CapabilitiesDigest = 1,
            Capabilities = new Capabilities("1.2.3", 9, [.. Enumerable.Range(1, types).Select(static number => (ulong)number)]),
        };
        var most = Serializer.ToBinary(Announcing(Capabilities.MaxTypes));
        Assert.Equal(Capabilities.MaxTypes, ((HeartbeatResponse)Serializer.Read(most, "p.hbr")).Capabilities!.Types.Length);
        var refused = Assert.Throws<MalformedMessageException>(
            () => Serializer.Read(Serializer.ToBinary(Announcing(Capabilities.MaxTypes + 1)), "p.hbr"));
        Assert.Contains(
            $"the message declares {Capabilities.MaxTypes + 1} types; the limit is {Capabilities.MaxTypes}",
            refused.Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public void Received_entries_are_slices_of_the_received_array()
    {
        var message = new EntriesAppended(
            [new LogEntry(1, 1, EntryKind.Command, new EncodedPayload(PayloadFormat.Bytes, new byte[] { 1, 2, 3 }), default, 0)]);
        var bytes = Serializer.ToBinary(message);
        var read = (EntriesAppended)Serializer.Read(bytes, Serializer.Manifest(message));
        Assert.True(System.Runtime.InteropServices.MemoryMarshal.TryGetArray(read.Entries[0].Data.Bytes, out var segment));
        Assert.Same(bytes, segment.Array);
    }

    /// <summary>
    /// Returns whether the bytes deserialize to a real message, rather than failing or yielding a placeholder for an
    /// unreadable one.
    /// </summary>
    private static bool TryDeserialize(byte[] bytes, string manifest)
    {
        try
        {
            return Serializer.Read(bytes, manifest)
                is not (UnreadableRequest or UnknownVersionMessage or ForwardedRequest { Request: UnreadableRequest });
        }
        catch (MalformedMessageException)
        {
            return false;
        }
    }
}
