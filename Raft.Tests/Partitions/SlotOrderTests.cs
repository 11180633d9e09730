using Raft.Partitions.Client;

namespace Raft.Tests.Partitions;

/// <summary>Tests the rules by which a router keeps one slot's commands in order.</summary>
public sealed class SlotOrderTests
{
    private const int Source = 1;
    private const int Target = 2;

    private readonly SlotCommands _commands = new();

    [Fact]
    public void Commands_are_pipelined_to_one_partition_but_not_to_two()
    {
        _commands.OnSent(Call(1), Source);
        Assert.True(_commands.MaySend(Call(2), Source));
        Assert.False(_commands.MaySend(Call(2), Target));
        _commands.OnCompleted(Call(1), RaftOutcome.Done);
        Assert.True(_commands.MaySend(Call(2), Target));
    }

    [Fact]
    public void Refused_commands_are_sent_singly_until_one_is_applied()
    {
        Send(Source, 1, 2);
        _commands.OnRefused(Call(1));
        Assert.False(_commands.MaySend(Call(1), Source));
        _commands.OnRefused(Call(2));
        Send(Target, 1);
        Assert.False(_commands.MaySend(Call(2), Target));
        _commands.OnCompleted(Call(1), RaftOutcome.Done);
        Send(Target, 2, 3);
    }

    [Theory]
    [InlineData(RaftOutcome.Done, true)]
    [InlineData(RaftOutcome.Unknown, true)]
    [InlineData(RaftOutcome.NotDone, false)]
    public void Refused_command_is_overtaken_if_a_later_one_may_have_been_applied(RaftOutcome later, bool isOvertaken)
    {
        Send(Source, 1, 2);
        _commands.OnRefused(Call(1));
        _commands.OnCompleted(Call(2), later);
        Assert.Equal(isOvertaken, _commands.IsOvertaken(Call(1)));
    }

    [Fact]
    public void Partition_with_an_abandoned_command_is_unsettled_until_it_has_admitted_a_later_one()
    {
        Send(Source, 1, 2);
        _commands.OnCompleted(Call(2), RaftOutcome.Unknown);
        _commands.OnCompleted(Call(1), RaftOutcome.Done);
        Assert.Equal(Source, _commands.UnsettledPartition);

        Send(Source, 3);
        _commands.OnRefused(Call(3));
        Assert.Null(_commands.UnsettledPartition);

        Send(Target, 3);
        _commands.OnCompleted(Call(3), RaftOutcome.Unknown);
        Assert.Equal(Target, _commands.UnsettledPartition);
    }

    private static RoutedCall Call(long number) =>
        new(0, new ClientRequest(new Apply("x")), ActorRefs.Nobody, default, default) { Number = number };

    private void Send(int partition, params long[] numbers)
    {
        foreach (var call in numbers.Select(Call))
        {
            Assert.True(_commands.MaySend(call, partition));
            _commands.OnSent(call, partition);
        }
    }
}
