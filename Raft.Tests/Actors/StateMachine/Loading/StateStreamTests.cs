using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.StateMachine.Loading;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Sessions;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Actors.StateMachine.Loading;

/// <summary>Tests the sender and the receiver of a state transfer, without actors.</summary>
public sealed class StateStreamTests
{
    private static readonly PeerHeader Header = new(ProtocolVersion.Current, "g", Server1, Server2, 1);

    [Fact]
    public void State_of_any_length_is_transferred_despite_lost_duplicated_and_reordered_chunks()
    {
        for (var length = 0; length < 200; length++)
        {
            var (random, state) = (new Random(length), new byte[length]);
            random.NextBytes(state);
            byte[]? restored = null;
            var now = TimeSpan.Zero;
            using var outgoing = Outgoing(state, () => now);
            using var incoming = new IncomingState(
                _ => StreamRestore.Of(stream => new BinaryReader(stream).ReadBytes((int)stream.Length), all => restored = all));
            for (var round = 0; round < 1000 && !incoming.IsComplete; round++)
            {
                now += TimeSpan.FromSeconds(round);
                var sent = ChunksFor(outgoing, incoming.Offset, isRepeated: round % 2 == 1);
                Assert.InRange(sent.Length, 0, 4);
                StateChunk[] arriving = [.. sent.SelectMany(chunk => Enumerable.Repeat(chunk, random.Next(3)))];
                random.Shuffle(arriving);
                foreach (var chunk in arriving.TakeWhile(_ => !incoming.IsComplete))
                {
                    incoming.Accept(chunk);
                }
            }

            Assert.Equal(state, restored);
            Assert.Equal([1, 2, 3], incoming.Bookmark.ToArray());
        }
    }

    [Fact]
    public void Chunk_from_a_different_snapshot_is_rejected()
    {
        using var one = Outgoing(new byte[40]);
        using var other = Outgoing([1, .. new byte[39]]);
        using var incoming = new IncomingState(_ => throw new InvalidOperationException("no block may reach the state machine"));
        Assert.All(ChunksFor(one, 0).Take(2), chunk => Assert.True(incoming.Accept(chunk)));

        Assert.Throws<MalformedMessageException>(() => incoming.Accept(ChunksFor(other, 0)[2]));
    }

    [Fact]
    public void State_transfer_sends_a_partial_chunk_when_reading_the_snapshot_is_slow()
    {
        var (now, view) = (TimeSpan.Zero, new StreamSnapshot(static stream => stream.WriteByte(1)));
        var settings = SettingsOf(chunkBytes: 1000, window: 1);
        using var outgoing = new OutgoingState(Header, 1, [1], view, settings, () => now += Milliseconds(60));

        var chunk = Assert.Single(ChunksFor(outgoing, 0));

        Assert.False(chunk.IsLast || chunk.Bytes.IsEmpty);
    }

    [Fact]
    public void On_disk_state_bookmark_has_a_pinned_encoding_and_detects_corruption()
    {
        var bookmark = new Bookmark(new GroupIdentity(7), 300, 5, 2, 40);
        var bytes = bookmark.Write(new SessionTable(new PayloadCodec([])));

        Assert.Equal(
            "0100000000000000000700000000000000AC0205022816000000050000000000000000000000000000000000000000008F3EE115",
            Convert.ToHexString(bytes));
        Assert.Equal(bookmark, Bookmark.Read(bytes, out _));
        bytes[17] ^= 1;
        Assert.Throws<MalformedMessageException>(() => Bookmark.Read(bytes, out _));
    }

    private static OutgoingState Outgoing(byte[] state, Func<TimeSpan>? clock = null) => new(
        Header, 1, [1, 2, 3], new StreamSnapshot(stream => stream.Write(state)), SettingsOf(chunkBytes: 16, window: 4),
        clock ?? (static () => default));

    private static RaftSettings SettingsOf(int chunkBytes, int window) => new()
    {
        Group = "g",
        ServerId = Server1,
        Replication = new() { MaxBytesPerMessage = chunkBytes },
        Snapshots = new() { MaxMessagesInFlight = window },
    };

    private static StateChunk[] ChunksFor(OutgoingState outgoing, long offset, bool isRepeated = false)
    {
        outgoing.OnRequest(new(Header, 1, offset, isRepeated, default, default));
        return [.. outgoing.TakeSendable()];
    }
}
