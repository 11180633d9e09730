using System.Runtime.InteropServices;
using Raft.Actors.Client;

namespace Raft.Tests.Actors.Client;

public sealed class CommandArenaTests
{
    private const int Commands = 4000;
    private const int CommandBytes = 250;

    [Theory]
    [InlineData(1, 7)]
    [InlineData(4, 1)]
    [InlineData(100, 0)]
    public void Copies_of_a_reused_buffer_stay_intact_in_as_many_blocks_as_were_earned(int appliedEvery, int expectedBlocks)
    {
        var arena = new CommandArena();
        var buffer = new byte[CommandBytes];
        var copies = new List<ReadOnlyMemory<byte>>();

        for (var number = 0; number < Commands; number++)
        {
            Array.Fill(buffer, (byte)number);
            var request = arena.CreateRequest(number % 2 == 0 ? (object)buffer : new ReadOnlyMemory<byte>(buffer));
            copies.Add(request.Command as ReadOnlyMemory<byte>? ?? (byte[])request.Command);
            if (number % appliedEvery == 0)
            {
                arena.OnApplied(request);
            }
        }

        Assert.All(copies, static (copy, number) => Assert.Equal(CommandBytes, copy.Span.Count((byte)number)));
        var arrays = copies.Select(static copy => MemoryMarshal.TryGetArray(copy, out var segment) ? segment.Array : null);
        Assert.Equal(expectedBlocks, arrays.Distinct().Count(static array => array?.Length == CommandArena.BlockBytes));
    }
}
