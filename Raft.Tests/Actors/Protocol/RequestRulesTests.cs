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
    public void Command_is_safe_to_retry_only_with_a_session()
    {
        var apply = new Apply(new byte[10]) { Extensions = new byte[3] };
        Assert.True(RequestRules.Of(apply) is { IsIdempotent: false, Bytes: 13 });
        Assert.True(RequestRules.Of(apply with { Session = new CommandSession(1, 1, 1) }).IsIdempotent);
    }
}
