using System.Buffers;
using System.Text;
using Raft.AspNetCore.Keys;

namespace Raft.Tests.AspNetCore.Keys;

/// <summary>Tests that a change is written as one complete server-sent event, in chunks of bounded size.</summary>
public sealed class ChangeEventWriterTests
{
    private const int MiB = 1024 * 1024;

    // Percent-encoding needs up to three characters per key byte, and Base64 needs four per three value bytes.
    private const int LargestChunk = (3 * ChangeEventWriter.ChunkBytes) + (2 * ChangeEventWriter.ChunkBytes);

    [Theory]
    [InlineData(1, 0)]
    [InlineData(1, 1)]
    [InlineData(1, ChangeEventWriter.ChunkBytes)]
    [InlineData(1, ChangeEventWriter.ChunkBytes + 1)]
    [InlineData(ChangeEventWriter.ChunkBytes, 5)]
    [InlineData(ChangeEventWriter.ChunkBytes + 1, 5)]
    [InlineData(MiB, MiB)]
    public void Put_of_any_size_is_written_as_one_event_in_bounded_chunks(int keyBytes, int valueBytes)
    {
        var key = Enumerable.Range(0, keyBytes).Select(static i => (byte)i).ToArray();
        var value = Enumerable.Range(0, valueBytes).Select(static i => (byte)(i * 7)).ToArray();

        Assert.Equal(
            $"id: 9\nevent: put\ndata: {{\"index\":9,\"key\":\"{PercentEncoding.Encode(key)}\","
            + $"\"value\":\"{Convert.ToBase64String(value)}\"}}\n\n",
            WriteEvent(new KeyChange(9, key, value)));
    }

    [Theory]
    [InlineData(1)]
    [InlineData(MiB)]
    public void Delete_of_any_size_is_written_as_one_event_in_bounded_chunks(int keyBytes)
    {
        var key = new byte[keyBytes];

        Assert.Equal(
            $"id: 9\nevent: delete\ndata: {{\"index\":9,\"key\":\"{PercentEncoding.Encode(key)}\"}}\n\n",
            WriteEvent(new KeyChange(9, key, null)));
    }

    [Fact]
    public void Expiry_is_a_delete_that_says_so() => Assert.Equal(
        "id: 9\nevent: delete\ndata: {\"index\":9,\"key\":\"a\",\"expired\":true}\n\n",
        WriteEvent(new KeyChange(9, "a"u8.ToArray(), null) { IsExpired = true }));

    private static string WriteEvent(KeyChange change)
    {
        var cursor = new ChangeEventWriter();
        var text = new StringBuilder();
        Assert.False(cursor.IsMidEvent);
        while (true)
        {
            var chunk = new ArrayBufferWriter<byte>();
            var isLast = cursor.Write(chunk, change);
            Assert.InRange(chunk.WrittenCount, 1, LargestChunk);
            text.Append(Encoding.ASCII.GetString(chunk.WrittenSpan));
            Assert.Equal(!isLast, cursor.IsMidEvent);
            if (isLast)
            {
                return text.ToString();
            }
        }
    }
}
