using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Http;
using Microsoft.Extensions.Logging;
using Raft.AspNetCore.Requests;
using Raft.Commands;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Commands;

/// <summary>Tests <c>member prepare-stop --for-good</c> against n1, which believes that it is no member any more.</summary>
public sealed class PrepareStopTests
{
    private static readonly Dictionary<string, GroupView[]> Histories = new()
    {
        ["its removal has reached no other server"] = [new(Leader: null, Term: null, CommitIndex: null, [new("n2", 7)])],
        ["it still leads"] = [new("n1", Term: 2, CommitIndex: 7, [new("n2", 7)])],
        ["it is empty, and the leader lists it"] = [new("n2", Term: 2, CommitIndex: 7, [new("n1", 0), new("n2", 7)])],
        ["its removal is uncommitted"] = [new("n2", Term: 2, CommitIndex: 7, [new("n2", 8), new("n3", 7)])],
        ["another term has committed the index of its removal"] =
        [
            new("n2", Term: 2, CommitIndex: 7, [new("n2", 8), new("n3", 7)]),
            new("n3", Term: 3, CommitIndex: 8, [new("n2", 8), new("n3", 9)]),
        ],
    };

    public static TheoryData<string> Situations => [.. Histories.Keys];

    [Theory]
    [MemberData(nameof(Situations))]
    [Trait("Category", LongTest.Category)]
    public async Task Server_is_released_only_when_a_leader_has_committed_its_removal(string situation)
    {
        // The leader is busy, so its log is always ahead of its commit index.
        var views = new Queue<GroupView>(
        [
            .. Histories[situation],
            new("n2", Term: 4, CommitIndex: 10, [new("n2", 12)]),
            new("n2", Term: 4, CommitIndex: 12, [new("n2", 14)]),
        ]);

        var (code, output, _) = await PrepareStopAsync(views.Dequeue);

        Assert.Empty(views);
        Assert.Equal(ExitCode.Success, code);
        Assert.Contains("n1 may be stopped", output);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Last_voter_is_refused_without_waiting()
    {
        var views = new Queue<GroupView>([new("n1", Term: 2, CommitIndex: 7, [new("n1", 7), new("n2", 7, Votes: false)])]);

        var (code, _, error) = await PrepareStopAsync(views.Dequeue);

        Assert.Equal(ExitCode.Failure, code);
        Assert.Contains("n1 is the last voter of kv", error);
    }

    [Theory]
    [InlineData(StatusCodes.Status400BadRequest)]
    [InlineData(StatusCodes.Status401Unauthorized)]
    [InlineData(StatusCodes.Status403Forbidden)]
    [Trait("Category", LongTest.Category)]
    public async Task Removal_that_is_refused_for_good_is_not_repeated(int status)
    {
        var views = new Queue<GroupView>([new("n2", Term: 2, CommitIndex: 7, [new("n1", 7), new("n2", 7), new("n3", 7)])]);

        var (code, _, error) = await PrepareStopAsync(views.Dequeue, status, "not permitted");

        Assert.Equal(ExitCode.Failure, code);
        Assert.Contains("failed to remove n1 from kv: not permitted", error);
    }

    [Fact]
    [Trait("Category", SlowTest.Category)]
    public async Task Server_that_finds_no_leader_gives_up()
    {
        var (code, _, error) = await PrepareStopAsync(static () => new GroupView(null, null, null, [new("n2", 7)]));

        Assert.Equal(ExitCode.Failure, code);
        Assert.Contains("it is unknown whether it is still a member", error);
    }

    [Theory]
    [InlineData("--url", "http://127.0.0.1:1/groups/kv")]
    [InlineData("--group", "kv")]
    public Task Naming_one_group_is_refused(string option, string value) =>
        HostCommands.AssertUsageErrorAsync("member", "prepare-stop", "--for-good", option, value);

    private static async Task<(int Code, string Output, string Error)> PrepareStopAsync(
        Func<GroupView> nextView, int removalStatus = StatusCodes.Status503ServiceUnavailable, string removalError = "no leader")
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.ClearProviders();
        await using var server = builder.Build();
        server.Urls.Add("http://127.0.0.1:0");
        server.Use(ErrorMiddleware.InvokeAsync);
        server.MapGet("/groups", static () => new { Groups = new[] { new { Name = "kv" } } });
        server.MapGet("/groups/kv/status", static () => new { IsMember = false });
        server.MapDelete("/groups/kv/members/n1", () => Results.Json(new { Error = removalError }, statusCode: removalStatus));
        server.MapGet("/cluster", (string? group) => new
        {
            Server = "n1",
            NeededBy = Array.Empty<string>(),
            Groups = group is null ? [] : new[] { nextView() },
        });
        await server.StartAsync();
        return await HostCommands.RunAsync("member", "prepare-stop", "--for-good", "--url", server.Urls.First());
    }

    private sealed record GroupView(string? Leader, long? Term, long? CommitIndex, MemberView[] Members, string Name = "kv");

    private sealed record MemberView(string Id, long LastLogIndex, bool Votes = true);
}
