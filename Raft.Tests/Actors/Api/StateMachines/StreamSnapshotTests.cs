using System.IO.Compression;
using System.Text;
using System.Text.Json;

namespace Raft.Tests.Actors.Api.StateMachines;

public sealed class StreamSnapshotTests
{
    [Theory]
    [InlineData(0)]
    [InlineData(1)]
    [InlineData(64 * 1024)]
    [InlineData(200_001)]
    public void Bytes_round_trip_through_StreamSnapshot_and_StreamRestore(int length)
    {
        var written = new byte[length];
        new Random(length).NextBytes(written);
        byte[]? read = null;
        using var snapshot = new StreamSnapshot(stream => stream.Write(written));
        using var restore = new StreamRestore(stream =>
        {
            var copy = new MemoryStream();
            stream.CopyTo(copy);
            return () => read = copy.ToArray();
        });

        foreach (var block in snapshot.Blocks())
        {
            Assert.InRange(block.Length, 1, IStateMachineSnapshot.MaxBlockBytes);
            restore.Add(block);
        }

        Assert.Null(read);
        restore.Complete();
        Assert.Equal(written, read);
    }

    [Theory]
    [InlineData("binary")]
    [InlineData("lines")]
    public void Restore_is_refused_exactly_if_it_leaves_a_record_unread(string encoding)
    {
        var random = new Random(1);
        for (var round = 0; round < 300; round++)
        {
            var written = 1 + random.Next(round % 2 == 0 ? 5 : 900);
            var read = random.Next(2) == 0 ? written : Math.Max(0, written - 1 - random.Next(3));
            using var snapshot = new StreamSnapshot(stream => WriteRecords(stream, encoding, written));
            var isInstalled = false;
            using var restore = Begin(snapshot, stream => ReadRecords(stream, encoding, read), () => isInstalled = true);

            var refusal = Record.Exception(restore.Check);
            var repeated = Record.Exception(restore.Complete);

            Assert.Equal(read == written, isInstalled);
            Assert.Equal(read < written, refusal is InvalidDataException);
            Assert.Equal(refusal?.Message, repeated?.Message);
        }
    }

    [Fact]
    public void Complete_readers_and_a_seek_to_the_end_are_accepted()
    {
        Accept(static stream => stream.Write("[1, 2]\n"u8), static stream => JsonSerializer.Deserialize<int[]>(stream));
        Accept(static stream => stream.Write("ab\r\n\n"u8), static stream => new StreamReader(stream).ReadLine());
        Accept(static stream => stream.Write("dropped"u8), static stream => stream.Seek(0, SeekOrigin.End));
        Accept(
            static stream => WriteRecords(new GZipStream(stream, CompressionMode.Compress), "binary", 50),
            static stream => ReadRecords(new GZipStream(stream, CompressionMode.Decompress), "binary", 50));

        static void Accept(Action<Stream> write, Action<Stream> read)
        {
            var isInstalled = false;
            using var snapshot = new StreamSnapshot(write);
            using var restore = Begin(snapshot, read, () => isInstalled = true);
            restore.Complete();
            Assert.True(isInstalled);
        }
    }

    private static StreamRestore Begin(StreamSnapshot snapshot, Action<Stream> read, Action install)
    {
        var restore = new StreamRestore(stream =>
        {
            read(stream);
            return install;
        });
        snapshot.Blocks().ToList().ForEach(restore.Add);
        return restore;
    }

    private static void WriteRecords(Stream stream, string encoding, int count)
    {
        using var writer = new BinaryWriter(stream);
        for (var number = 0; number < count; number++)
        {
            writer.Write(encoding == "binary" ? BitConverter.GetBytes(number) : Encoding.UTF8.GetBytes($"{number}\n"));
        }
    }

    // Like most applications, this disposes the stream with its reader.
    private static void ReadRecords(Stream stream, string encoding, int count)
    {
        using var binary = new BinaryReader(stream);
        using var lines = new StreamReader(stream);
        for (var number = 0; number < count; number++)
        {
            Assert.Equal($"{number}", encoding == "binary" ? $"{binary.ReadInt32()}" : lines.ReadLine());
        }
    }
}
