using Raft.Actors.Durable;
using Raft.Actors.Serialization;
using Raft.Actors.Sessions;
using Raft.Actors.StateMachine;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Durable;

/// <summary>Tests the sender and the receiver of a state transfer, without actors.</summary>
public sealed class StateStreamTests
{
    private static readonly PeerHeader Header = new(ProtocolVersion.Current, "g", Server1, Server2, 1);

    [Fact]
    public void A_state_of_any_length_arrives_through_losses_copies_and_disorder()
    {
        for (var length = 0; length < 200; length++)
        {
            var (random, state) = (new Random(length), new byte[length]);
            random.NextBytes(state);
            byte[]? restored = null;
            using var outgoing = Outgoing(state);
            using var incoming = new IncomingState(
                _ => new StreamRestore(stream => restored = ((MemoryStream)stream).ToArray()));
            for (var round = 0; round < 1000 && !incoming.IsComplete; round++)
            {
                var sent = outgoing.PiecesFor(Wanted(incoming.Offset, isRepeated: round % 2 == 1)).ToArray();
                Assert.InRange(sent.Length, 0, 4);
                StatePiece[] arriving = [.. sent.SelectMany(piece => Enumerable.Repeat(piece, random.Next(3)))];
                random.Shuffle(arriving);
                foreach (var piece in arriving.TakeWhile(_ => !incoming.IsComplete))
                {
                    incoming.Take(piece);
                }
            }

            Assert.Equal(state, restored);
            Assert.Equal([1, 2, 3], incoming.Bookmark.ToArray());
        }
    }

    [Fact]
    public void Pieces_of_two_views_do_not_mix()
    {
        using var one = Outgoing(new byte[40]);
        using var other = Outgoing([1, .. new byte[39]]);
        using var incoming = new IncomingState(_ => throw new InvalidOperationException("no block may reach the state machine"));
        Assert.All(one.PiecesFor(Wanted(0)).Take(2), piece => Assert.True(incoming.Take(piece)));

        Assert.Throws<MalformedMessageException>(() => incoming.Take(other.PiecesFor(Wanted(0)).ElementAt(2)));
    }

    [Fact]
    public void A_slow_view_is_sent_before_a_piece_is_full()
    {
        var (now, view) = (TimeSpan.Zero, new StreamSnapshot(static stream => stream.WriteByte(1)));
        using var outgoing = new OutgoingState(Header, 1, [1], view, pieceBytes: 1000, window: 1, () => now += Milliseconds(60));

        var piece = Assert.Single(outgoing.PiecesFor(Wanted(0)));

        Assert.False(piece.IsLast || piece.Bytes.IsEmpty);
    }

    [Fact]
    public void A_bookmark_keeps_its_bytes_for_ever_and_shows_damage()
    {
        var bookmark = new Bookmark(new GroupIdentity(7), 300, 5, 2, 40);
        var bytes = bookmark.Write(new SessionTable(new PayloadCodec([])));

        Assert.Equal(
            "0100000000000000000700000000000000AC020502280A00000001000000000000000000C3902D6E", Convert.ToHexString(bytes));
        Assert.Equal(bookmark, Bookmark.Read(bytes, out _));
        bytes[17] ^= 1;
        Assert.Throws<MalformedMessageException>(() => Bookmark.Read(bytes, out _));
    }

    private static OutgoingState Outgoing(byte[] state) =>
        new(Header, 1, [1, 2, 3], new StreamSnapshot(stream => stream.Write(state)), pieceBytes: 16, window: 4, () => default);

    private static StateWanted Wanted(long offset, bool isRepeated = false) =>
        new(Header, 1, offset, isRepeated, default, default);
}
