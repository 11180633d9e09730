using System.Text.Json;
using Raft.Collections;

namespace Raft.Tests.Collections;

/// <summary>Tests that the removal of a key or a row cannot pass for a value.</summary>
public sealed class RemovalTests
{
    private static readonly DictionaryChange<string, int> RemovedKey = new("tea", 0, 7) { IsRemoved = true, IsLast = false };
    private static readonly Change<string, int> RemovedRow = new("tea", 0, IsRemoved: true, 7) { ResumeAfter = 6 };

    [Fact]
    public void Value_of_a_removal_is_null_or_throws()
    {
        Assert.Contains("IsRemoved", Assert.Throws<InvalidOperationException>(() => RemovedKey.Value).Message);
        Assert.Contains("IsRemoved", Assert.Throws<InvalidOperationException>(() => RemovedRow.Value).Message);
        Assert.Throws<InvalidOperationException>(() => RemovedKey is (_, 0, _));
        Assert.True(RemovedRow is (_, 0, true, 7));
        Assert.Null(new DictionaryChange<string, string>("tea", null, 7) { IsRemoved = true }.Value);
        Assert.Null(new Change<string, string>("tea", null, IsRemoved: true, 7).Value);
    }

    [Fact]
    public void Change_can_be_printed_and_serialized()
    {
        object[] changes =
            [RemovedKey, RemovedRow, new DictionaryChange<string, int>("tea", 3, 7), new Change<string, int>("tea", 3, false, 7)];

        foreach (var change in changes)
        {
            Assert.Contains("IsRemoved", $"{change}");
            Assert.Equal(change, JsonSerializer.Deserialize(JsonSerializer.Serialize(change), change.GetType()));
            Assert.Equal(
                change,
                Newtonsoft.Json.JsonConvert.DeserializeObject(
                    Newtonsoft.Json.JsonConvert.SerializeObject(change), change.GetType()));
        }

        Assert.Equal(
            """{"key":"tea","value":0,"isRemoved":true,"revision":7,"resumeAfter":6}""",
            JsonSerializer.Serialize(RemovedRow, JsonSerializerOptions.Web));
    }
}
