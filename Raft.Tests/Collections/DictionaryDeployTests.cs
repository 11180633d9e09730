using Raft.Tests.Actors.Protocol.Serialization;

namespace Raft.Tests.Collections;

/// <summary>Tests that an old release cannot drop a new property by rewriting a dictionary's value.</summary>
public sealed class DictionaryDeployTests(CollectionsGroup group) : IClassFixture<CollectionsGroup>
{
    [Fact]
    public async Task Old_release_reads_but_cannot_rewrite_a_value_that_uses_a_new_property()
    {
        var older = group.Open<Before.Line>("lines");
        var newer = group.Open<After.Line>("lines");
        var version = await newer.SetAsync("used", new("nail", 0));
        await newer.SetAsync("unused", new("nail"));
        var screw = new Before.Line("screw");

        await RefusedAsync(older.TryUpdateAsync("used", screw, version));
        await RefusedAsync(older.TryCommitAsync(change => change.Set("used", screw, version)));
        await RefusedAsync(older.AddOrUpdateAsync("used", screw, _ => screw));
        Assert.Equal("nail", (await older.GetAsync("used"))!.Value.Item);
        await RefusedAsync(older.SetAsync("used", screw));
        await RefusedAsync(older.SetAsync("copy", (await older.GetAsync("used"))!.Value));
        await RefusedAsync(older.TryCommitAsync(change => change.Set("moved", screw).Remove("used")));
        await older.AddOrUpdateAsync("unused", screw, _ => screw);

        Assert.Equal(new("nail", 0), (await newer.GetAsync("used"))!.Value);
        Assert.Equal(new("screw"), (await newer.GetAsync("unused"))!.Value);

        static async Task RefusedAsync(Task write)
        {
            var refused = await Assert.ThrowsAsync<RaftRequestException>(() => write);
            Assert.Equal(RaftOutcome.NotDone, refused.Outcome);
            Assert.Contains("Line.Count", refused.Message, StringComparison.Ordinal);
        }
    }
}
