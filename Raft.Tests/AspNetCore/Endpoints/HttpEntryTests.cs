using System.Net;
using System.Text.Json;
using Raft.Tests.Host.Http;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.AspNetCore.Endpoints;

/// <summary>Tests skipping a log entry through the command line and the HTTP API.</summary>
public sealed class HttpEntryTests
{
    [Fact]
    public async Task Entry_skip_command_sends_SkipEntry_and_prints_the_result()
    {
        IRaftRequest? received = null;
        await using var fixture = await HttpApiFixture.StartAsync(request =>
        {
            received = request;
            return new EntrySkipped(7, 3, 9);
        });

        var (code, output, error) = await HostCommands.RunAsync(
            "replica", "skip", "7", "3", $"--url={fixture.Client.BaseAddress}");

        Assert.Equal((0, string.Empty), (code, error));
        Assert.Equal(new SkipEntry(7, 3), received);
        var root = JsonDocument.Parse(output).RootElement;
        Assert.Equal(
            (7, 3, 9),
            (root.GetProperty("skipped").GetInt64(), root.GetProperty("term").GetInt64(), root.GetProperty("at").GetInt64()));
    }

    [Theory]
    [InlineData("entries/7/skip?term=3", HttpStatusCode.Conflict)]
    [InlineData("entries/7/skip", HttpStatusCode.BadRequest)]
    [InlineData("entries/0/skip?term=3", HttpStatusCode.BadRequest)]
    [InlineData("entries/7/skip?term=x", HttpStatusCode.BadRequest)]
    [InlineData("entries/7/skip?term=3&force=1", HttpStatusCode.BadRequest)]
    public async Task Rejected_skip_request_returns_an_error_with_outcome_notDone(string target, HttpStatusCode status)
    {
        await using var fixture = await HttpApiFixture.StartAsync(_ => new SkipRefused("server n2 has applied entry 7"));

        using var response = await fixture.Client.PostAsync(target, null);

        Assert.Equal(status, response.StatusCode);
        var body = JsonDocument.Parse(await response.Content.ReadAsStringAsync()).RootElement;
        Assert.Equal("notDone", body.GetProperty("outcome").GetString());
        Assert.NotEmpty(body.GetProperty("error").GetString()!);
    }

    [Fact]
    public async Task Server_with_a_failed_state_machine_is_not_ready_and_reports_the_entry()
    {
        await using var fixture = await HttpApiFixture.StartAsync(_ => new RaftStatus(
            "kv", new ServerId("n1"), RaftRole.Follower, 3, default, new ServerId("n2"), null, 9, 6, 1, 9, 3, 9,
            Configuration.Empty, 0, null, [])
        {
            NotServing = "the state machine threw at entry 7 of term 3: no cover",
            Failure = new StateMachineFailure(7, 3, "no cover"),
        });

        using var ready = await fixture.Client.GetAsync("/health/ready");
        using var status = await fixture.Client.GetAsync("/status");

        Assert.Equal(HttpStatusCode.ServiceUnavailable, ready.StatusCode);
        Assert.Contains("entry 7 of term 3: no cover", await ready.Content.ReadAsStringAsync(), StringComparison.Ordinal);
        var failure = JsonDocument.Parse(await status.Content.ReadAsStringAsync()).RootElement.GetProperty("stateMachineFailure");
        Assert.Equal((7, 3), (failure.GetProperty("index").GetInt64(), failure.GetProperty("term").GetInt64()));
    }

    [Theory]
    [InlineData("skip", "7")]
    [InlineData("drop", "7", "3")]
    public Task Invalid_arguments_produce_a_usage_error(params string[] arguments) =>
        HostCommands.AssertUsageErrorAsync(["replica", .. arguments]);
}
