using Raft.Actors.Node.Elections;
using static Raft.Tests.Infrastructure.LogBuilder;

namespace Raft.Tests.Elections;

/// <summary>
/// Tests the choice of a leadership transfer's target (hashicorp/raft's TestRaft_LeadershipTransferPickServer).
/// </summary>
public sealed class LeadershipTransferTests
{
    [Fact]
    public void Server_with_the_longest_log_is_chosen_as_the_transfer_target() =>
        Assert.Equal(Server2, LeadershipTransfer.Choose([(Server1, 7, true), (Server2, 9, true), (Server3, 8, true)]));

    [Fact]
    public void First_server_is_chosen_as_the_transfer_target_on_a_tie() =>
        Assert.Equal(Server1, LeadershipTransfer.Choose([(Server1, 9, true), (Server2, 9, true)]));

    [Fact]
    public void Unresponsive_server_is_not_chosen_as_the_transfer_target()
    {
        Assert.Equal(Server1, LeadershipTransfer.Choose([(Server1, 7, true), (Server2, 9, false)]));
        Assert.Equal(default, LeadershipTransfer.Choose([(Server2, 9, false)]));
        Assert.Equal(default(ServerId), LeadershipTransfer.Choose([]));
    }
}
