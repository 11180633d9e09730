using System.Runtime.CompilerServices;

namespace Raft.Tests.Actors.Protocol;

public sealed class RequestRulesTests
{
    [Fact]
    public void Every_request_type_is_listed_in_RequestRules()
    {
        var requests = typeof(Apply).Assembly.GetTypes()
            .Where(static type => !type.IsAbstract && type.IsAssignableTo(typeof(IRaftRequest)))
            .ToDictionary(static type => type.Name, static type => (IRaftRequest)RuntimeHelpers.GetUninitializedObject(type));
        Assert.Contains(nameof(Apply), requests);
        Assert.DoesNotContain(requests.Keys, name => RequestRules.Of(requests[name]).ServedBy == ServedBy.Unknown);
    }

    [Fact]
    public void Every_request_names_its_group_or_has_a_reason_not_to()
    {
        Type[] exempt =
        [
            // These name the group in a field of their own.
            typeof(ChangePhase), typeof(OpenExport), typeof(EraseDeleted),

            // These belong to a read, an export or a restore, and mean nothing to another group. A restore completes only after
            // each member has prepared it.
            typeof(CancelRead), typeof(ReadExport), typeof(WitnessState), typeof(ReadWitness), typeof(CheckRestore),
            typeof(BeginRestore), typeof(RestoreBlock), typeof(PrepareRestore), typeof(CompleteRestore), typeof(CancelRestore),

            // These are meant for a process, or precede the group.
            typeof(Shutdown), typeof(ReloadSettings), typeof(Bootstrap), typeof(DescribeServer), typeof(DiscoveryVoteRequest),
            typeof(UnreadableRequest),
        ];
        var unbound = typeof(Apply).Assembly.GetTypes().Where(static type =>
            !type.IsAbstract && type.IsAssignableTo(typeof(IRaftRequest)) && !type.IsAssignableTo(typeof(GroupBoundRequest)));

        Assert.Equal(exempt.Select(static type => type.Name).Order(), unbound.Select(static type => type.Name).Order());
    }

    [Fact]
    public void Command_is_safe_to_retry_only_with_a_session()
    {
        var apply = new Apply(new byte[10]) { Extensions = new byte[3] };
        Assert.True(RequestRules.Of(apply) is { IsIdempotent: false, Bytes: 13 });
        Assert.True(RequestRules.Of(apply with { Session = new CommandSession(1, 1, 1) }).IsIdempotent);
    }
}
